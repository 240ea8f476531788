//! The sentence that says why a run failed.
