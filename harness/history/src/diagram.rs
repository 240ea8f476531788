//! The sequence diagram of an anomaly.

use serde::{Deserialize, Serialize};

/// The sequence diagram of an anomaly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagram {}
