//! The formats that Wrack stores. This crate checks their versions, and converts the forms of earlier releases when it
//! reads them. It prints nothing, and the command line decides which files may be replaced.
//!
//! | module | contains |
//! |---|---|
//! | [`results`] | the folder of one run |
//! | [`stored`] | its `result.json` and `picture.json`: the documented keys, and the typed data beside them |
//! | `result`, `picture` | the documented keys of each file |
//! | `facts` | events, and the data of a whole run, as custom facts |
//! | `anomalies`, `margins`, `notes`, `objectives`, [`doubts`] | anomalies, bounds, notes, SLO charts and doubts as earlier releases stored them |
//! | [`summary`] | the `summary.json` of `wrack run` |
//! | [`sweep`] | the plan and the records of a sweep, and the union of its shards |
//! | [`baseline`] | the baseline of the gate |
//!
//! Some formats are needed further down, so other crates own them:
//!
//! | format | owner | reason |
//! |---|---|---|
//! | histories | `wrack_history::codec` | `wrack-check` and the importers read them |
//! | the descriptions of faults in a history | `wrack_plain_text::fault::stored` | the runner adds them |
//! | regressions | `Scenario::migrate_from` | they are scenario files, which tests read without this crate |
//! | certificates | `wrack_runner::recorded::certificate` | they have had only one form, and the verifier refuses any other |
//! | sessions of `wrack play` | that command | they contain the records of `wrack-play`, a higher layer |

mod anomalies;
pub mod baseline;
pub mod doubts;
mod facts;
mod file;
mod margins;
mod notes;
mod objectives;
mod picture;
mod result;
pub mod results;
pub mod stored;
pub mod summary;
pub mod sweep;

#[cfg(test)]
mod tests;

pub use file::Error;
