//! Lasting damage: replicas that stay apart, and sums that are too low or too high. The system is `replica.py`.

wrack_cases::tests!("replicas.cases");
