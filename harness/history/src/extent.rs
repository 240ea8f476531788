//! How many operations violate a guarantee, and when.

use serde::{Deserialize, Serialize};

/// How many operations violate a guarantee, and when.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extent {}
