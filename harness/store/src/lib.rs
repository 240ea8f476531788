//! Writes `result.json` and `picture.json`, and reads them as any release wrote them.
//!
//! The documented keys of these files never change, so they store newer data as sentences and as custom facts. Only this
//! crate writes those forms, and only it reads them.
//!
//! | module | contains |
//! |---|---|
//! | [`stored`] | both files: the documented keys, and the typed data beside them |
//! | `result`, `picture` | the documented keys of each file |
//! | `facts` | events, and the data of a whole run, as custom facts |
//! | [`faults`] | the stored descriptions of faults |
//! | `notes` | notes that earlier releases stored as sentences |
//! | `objectives` | SLO charts that earlier releases stored as series |

mod facts;
pub mod faults;
mod notes;
mod objectives;
mod picture;
mod result;
pub mod stored;

#[cfg(test)]
mod tests;
