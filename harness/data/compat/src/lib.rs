//! The edge between Wrack's own data and what it has released: types of the public API, keys of stored files, and words
//! that users' programs look for.
//!
//! Released types get no further field or variant, so they hold newer data as sentences and as custom facts. Only this
//! crate writes those forms, and only it reads them.
//!
//! | module | has |
//! |---|---|
//! | [`released`] | the types that `wrack::history` exports in place of Wrack's own |
//! | [`stored`] | `result.json` and `picture.json`: the released keys, and the typed ones beside them |
//! | `convert` | Wrack's own types as the released ones, and back |
//! | `facts` | events, and the data of a whole run, as custom facts |
//! | [`observed`] | the released enum for some of those facts |
//! | [`faults`] | the words for faults that histories have |
//! | `notes` | notes that were stored as sentences |
//! | `objectives` | charts of objectives that were stored as series |
//! | `picture` | log lines and syncs as marks |
//! | [`messages`] | words that the tests of users look for |

mod convert;
mod facts;
pub mod faults;
pub mod messages;
mod notes;
mod objectives;
pub mod observed;
mod picture;
pub mod released;
pub mod stored;

#[cfg(test)]
mod tests;
