//! Data types that all crates of Wrack share, and the codecs for them.
//!
//! This crate is the bottom layer and depends on no simulator, checker or terminal. A history that
//! was recorded elsewhere has the same type as one from the simulator.

#![warn(missing_docs)]

pub mod account;
pub mod action;
pub mod alert;
mod anomaly;
pub mod answer;
pub mod call_graph;
pub mod capacity;
pub mod catalogue;
pub mod certificate;
pub mod check;
pub mod cluster;
pub mod codec;
pub mod comparison;
pub mod condition;
pub mod conflict;
pub mod derived_timer;
pub mod diagram;
pub mod digest;
pub mod duration;
pub mod event;
mod event_order;
pub mod extent;
pub mod fact;
pub mod fault;
pub mod fault_detail;
pub mod fault_kind;
pub mod figure;
pub mod function;
pub mod gameday;
pub mod gate;
pub mod history;
pub mod limit;
pub mod load;
pub mod load_shape;
pub mod mechanism;
pub mod metric;
pub mod metric_id;
pub mod monitoring;
mod named_enum;
pub mod objective_chart;
pub mod operation;
pub mod outage_matrix;
pub mod picture;
pub mod quantile;
pub mod refusal;
pub mod region;
pub mod rewrite;
pub mod run;
pub mod seed;
pub mod served;
pub mod service_map;
pub mod setting;
pub mod shared;
pub mod shell;
pub mod slice;
pub mod slo_terms;
pub mod sort;
pub mod spans;
pub mod stack;
pub mod swarm;
pub mod term;
pub mod text;
pub mod trace;
pub mod truth;
pub mod value;
pub mod verdict;
pub mod waterfall;
pub mod words;

pub use anomaly::Anomaly;
pub use catalogue::Catalogue;
pub use conflict::{Conflict, Exhibit};
pub use fact::{Fact, FactRecord};
pub use fault::{Fault, ScheduledFault, Target, When};
pub use fault_kind::FaultKind;
pub use history::{History, NemesisEvent};
pub use metric_id::MetricId;
pub use operation::{Details, Moment, Operation, Outcome};
pub use picture::Picture;
pub use run::{Run, ScenarioKind};
pub use seed::{Branch, Seed};
pub use setting::{Setting, Settings};
pub use smol_str::SmolStr;
pub use swarm::Swarm;
pub use trace::{Trace, TraceEvent, TraceKind, TracedMessage};
pub use truth::Truth;
pub use value::Value;
pub use verdict::{Distribution, Judgement, Share, Verdict};

/// A node or client of a run: its position in the cluster, servers first, then clients.
pub type NodeIndex = u16;
