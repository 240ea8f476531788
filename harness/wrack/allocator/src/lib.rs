//! Makes mimalloc the allocator of the program that links this crate.
//!
//! Every allocation passes through functions that are compiled where the allocator is declared. Release builds do not
//! optimise the crate `wrack`, so the declaration has a crate of its own.

/// Runs allocate many small values, and take a tenth less time with this allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
