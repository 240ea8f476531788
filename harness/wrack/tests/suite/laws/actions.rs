//! Laws about actions and derived timers.
