//! The sequence diagram of an anomaly.
