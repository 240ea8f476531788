//! Exports of a run for other tools: metrics, traces, dashboards, objectives, tables.
//!
//! Times are virtual and start at the Unix epoch, so the same run always gives the same bytes.

mod clients;
pub(crate) mod csv;
pub(crate) mod grafana;
pub(crate) mod markdown;
mod messages;
pub(crate) mod metric;
pub(crate) mod openmetrics;
#[cfg(feature = "openslo")]
pub(crate) mod openslo;
pub(crate) mod otlp;
pub(crate) mod perfetto;
mod ticks;
