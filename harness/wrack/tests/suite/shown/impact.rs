//! The extent of a violation, and the mechanism of a missed SLO.
