//! Measures the checkers, in one group per kind of history.

mod containers;
mod guarantees;
mod objects;
mod registers;
mod transactions;

/// The allocator of the `wrack` binary.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

criterion::criterion_main!(
    registers::benches,
    containers::benches,
    objects::benches,
    guarantees::benches,
    transactions::benches
);
