//! How reports and the terminal show a failure.

mod causes;
mod charts;
mod cluster;
mod comparisons;
mod diagrams;
mod findings;
mod impact;
mod missed_slos;
mod terminal;
mod values;
