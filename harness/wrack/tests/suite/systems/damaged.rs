//! Reads that return malformed data, and epochs that go back. The system is `damaged.py`.

wrack_cases::tests!("damaged.cases");
