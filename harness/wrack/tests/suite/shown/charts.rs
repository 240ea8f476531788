//! The charts of reports.
