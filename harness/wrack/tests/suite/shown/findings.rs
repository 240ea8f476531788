//! The sentence that says what broke.
