//! Commands that run many seeds: their results, their files and how they stop.

mod agreement;
mod healing;
mod index;
mod outputs;
mod provenance;
mod unfinished;
