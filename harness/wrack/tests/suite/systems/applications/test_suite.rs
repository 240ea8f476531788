//! A team's own tests as the workload and the oracle. The system is `suite.py`.

wrack_cases::tests!("test_suite.cases");
