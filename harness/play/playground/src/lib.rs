//! The sandbox of `wrack play` as a WebAssembly module, and the page around it.
//!
//! `tools/playground.sh` builds both into one HTML file. The page's scripts are in the folder `web`. They start the module
//! in a worker, and exchange JSON with it.

mod calls;
mod exports;
mod page;
mod scenarios;
