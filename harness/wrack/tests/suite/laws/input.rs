//! Laws about input that Wrack reads and does not use.
