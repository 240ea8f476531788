//! The state of the nodes and links over time.

use serde::{Deserialize, Serialize};

/// The state of the nodes and links over time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {}
