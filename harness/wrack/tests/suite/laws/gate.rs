//! Laws about the gate and its baseline.
