//! The cluster view.
