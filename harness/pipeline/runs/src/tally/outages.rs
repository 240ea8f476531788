//! Counts the seeds that tried each cell of the outage matrix.

use wrack_history::Verdict;
use wrack_history::outage_matrix::{OutageCase, OutageCount};

use super::RunRecord;

pub(super) fn untried(cases: &[OutageCase]) -> Vec<OutageCount> {
    cases.iter().map(|case| OutageCount { case: case.clone(), seeds: 0, unknown: 0 }).collect()
}

pub(super) fn count(matrix: &mut [OutageCount], record: &RunRecord) {
    for cell in matrix.iter_mut().filter(|cell| record.outages.contains(&cell.case)) {
        if record.verdict == Verdict::Unknown {
            cell.unknown += 1;
        } else {
            cell.seeds += 1;
        }
    }
}
