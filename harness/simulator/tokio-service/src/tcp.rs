//! Picks what TCP does in a run, of all that it may do.

use wrack_history::mechanism::TcpBehaviour;
use wrack_io::simulated::connections::{Direction, Habits};
use wrack_sim::chance::{Purpose, Stream};

const HALF: u32 = 500_000;
/// What the buffers of both ends hold together. Linux starts with about the first size, and grows them to several megabytes.
const BUFFER_BYTES: [usize; 3] = [128 << 10, 512 << 10, 4 << 20];
/// Keeps these random numbers apart from those of the hosts, which use the index of a host here.
const OF_RUN: u64 = u64::MAX;
const OF_CONNECTION: u64 = 1 << 32;

pub(crate) fn habits(seed: u64, omitted: &[TcpBehaviour]) -> Habits {
    let mut stream = Stream::new(seed, Purpose::Node, OF_RUN, 0);
    let has = |behaviour| !omitted.contains(&behaviour);
    let has_gaps = stream.chance(HALF);
    let has_short_writes = stream.chance(HALF);
    let reorders_tasks = stream.chance(HALF);
    let buffer_bytes = *stream.pick(&BUFFER_BYTES).expect("there are sizes");
    Habits {
        joins_reads: has(TcpBehaviour::JoinedReads),
        has_gaps,
        splits_reads: has(TcpBehaviour::SplitReads),
        has_short_writes: has_short_writes && has(TcpBehaviour::ShortWrites),
        reorders_tasks,
        buffer_bytes: if has(TcpBehaviour::FullBuffers) { buffer_bytes } else { usize::MAX },
        seed,
        random,
    }
}

fn random(seed: u64, (writer, reader): Direction, position: u64) -> u64 {
    let ports = u64::from(writer.port()) << 16 | u64::from(reader.port());
    Stream::new(seed, Purpose::Node, OF_CONNECTION | ports, position).word()
}
