//! Reads and validates scenario files.
//!
//! [`read`] turns the text of a file into a [`Scenario`], or reports everything that is wrong with
//! it. It walks the parsed TOML, in which every value has its position, and continues after each
//! mistake. The crate contains no designs, workloads or faults. The caller passes the names that a
//! file may use in a [`Catalogue`](wrack_history::Catalogue). [`schema()`] describes the same
//! format to editors, and [`template()`] is a file to start from.
//!
//! Each section of the file is read by one file in `sections`. That file also declares the
//! section's keys, and the schema and the writer use these declarations. Checks that involve several
//! sections are in `checks`.
//!
#![doc = include_str!(concat!("../", env!("CARGO_PKG_README")))]

mod abilities;
mod actions;
mod checks;
#[cfg(feature = "compose")]
mod compose;
mod decimal;
mod delay;
mod diagnostic;
mod distance;
mod dotenv;
mod fault_support;
mod fields;
mod findings;
pub mod folder;
mod form;
mod imports;
mod interpolation;
mod key;
mod load_shape;
mod migration;
mod objective;
mod openslo;
mod overrides;
mod parameters;
mod parse_error;
pub mod placeholder;
mod playlist;
mod policy;
mod processors;
mod reader;
mod recognition;
pub mod regression;
pub mod scenario;
mod schema;
mod scope;
mod search;
mod secret;
mod sections;
mod sessions;
pub mod slo;
mod suggestion;
mod syntax;
pub mod system;
mod target;
mod template;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod value;
mod writer;

pub use abilities::{Abilities, Isolation};
pub use actions::{settable_client_keys, settable_parameters};
#[cfg(feature = "compose")]
pub use compose::{Outline, outline};
pub use delay::typical_ns;
pub use diagnostic::{Diagnostic, Diagnostics, Related, Span};
pub use fault_support::FaultLayer;
pub use imports::shared::OriginalArchitecture;
pub use imports::{
    Complete, ImportKind, Opened, architecture_file, bring_in as bring_in_files,
    kubernetes::DeployedWorkload, kubernetes::workloads_in, value_files, without_imports,
};
pub use objective::{metric_of, names as objective_names};
pub use openslo::{import as bring_in_openslo, read as read_openslo, unused as unused_in_openslo};
pub use overrides::{
    ALTERNATIVE, Axis, Override, appended_overrides, axes_in, overrides_of_system, with_overrides,
};
pub use playlist::{
    Cause, Change, Check, Exercise, FailureKind, OfferedAction, PLAYLIST_SCHEMA, Plan, Playlist,
    Remedy, Role, Signal, Step, Stop, is_playlist, read_playlist,
};
pub use policy::{Allowance, Date, POLICY_SCHEMA, Policy, Tolerance, read_policy};
pub use reader::{Given, design_of, read, read_for};
pub use recognition::{is_other_file, resembles_scenario};
pub use scenario::{
    Alternative, DiskModel, Expectation, Follow, Load, Minimum, Patience, PhaseLengths, Promise,
    Route, Scenario,
};
pub use schema::{schema, system_schema};
pub use search::{SEARCH, search, search_of_system, settings_to_draw};
pub use secret::{Secrets, without_secrets};
pub use slo::{Alerting, Bound, Objective, Slices};
pub use suggestion::nearest;
pub use system::path_between;
pub use system::reference::{bring_in_system, system_file};
pub use system::{Subject, System, read_system};
pub use template::{playlist_scenario_template, playlist_template, template};
pub use wrack_history::load::{
    Environment, ExplicitOperation, KeyDistribution, Pace, RetryKey, RetryPolicy, Workload,
};
pub use writer::{Remarks, section_of, write};
