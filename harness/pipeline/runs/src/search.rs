//! Decides which run to try next, to find an anomaly or to make a failing run smaller.
//!
//! | step | module |
//! |---|---|
//! | choose the next seed | [`guide`] |
//! | reduce a failing run | [`shrink`] |
//! | save a failing run as a scenario | [`regression`] |

pub mod guide;
pub mod regression;
pub mod shrink;
