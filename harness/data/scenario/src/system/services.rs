//! What a compose file gives to the description of a system.

use serde::{Deserialize, Serialize};

use super::Kind;
use crate::secret::Secrets;

#[derive(Default)]
pub(crate) struct Services {
    pub all: Vec<Service>,
    pub names: Option<ComposeNames>,
    /// See [`System::left_out`](super::System::left_out).
    pub left_out: Vec<String>,
    /// Only their masks.
    pub secrets: Secrets,
}

/// The parts of the host names that Docker gives to containers. They can depend on the name of the project's folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComposeNames {
    pub project: String,
    /// The full names of its networks, such as `shop_default`.
    pub networks: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Service {
    /// Its members are counted from 0. It can wait for services that do not run.
    pub kind: Kind,
    pub is_job: bool,
    /// The TCP ports that the file names.
    #[cfg_attr(not(feature = "compose"), expect(dead_code, reason = "only for `wrack new`"))]
    pub ports: Vec<u16>,
}

/// Whether Docker takes this name for a service or a volume. It can also be that of a file.
pub(crate) fn is_host_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
}
