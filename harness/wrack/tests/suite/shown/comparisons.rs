//! The answer that a comparison leads with.
