//! Laws about SLOs.
