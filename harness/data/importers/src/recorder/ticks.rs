//! Keeps all recorded times in one scale while the unit of the file is not known yet.

use super::Recorder;
use crate::Stop;
use crate::clock::{self, Written};
use crate::source::Place;

impl Recorder {
    /// The ticks of the times of one record.
    ///
    /// Errors: a time does not fit the other times of the file.
    pub(super) fn ticks<const N: usize>(
        &mut self,
        place: Place,
        times: [Written; N],
    ) -> Result<[u64; N], Stop> {
        let wrong = |reason| Stop::at(place, reason);
        for time in times {
            if let Some(factor) = self.clock.note(time).map_err(wrong)? {
                self.multiply(factor);
            }
        }
        let mut ticks = [0; N];
        for (ticks, time) in ticks.iter_mut().zip(times) {
            *ticks = self.clock.ticks(time).map_err(wrong)?;
        }
        Ok(ticks)
    }

    fn multiply(&mut self, factor: u64) {
        clock::multiply(&mut self.history, factor);
        if self.timed > 0 || !self.history.nemesis.is_empty() {
            self.ns = self.ns.saturating_mul(factor);
        }
        for (_, event) in self.held.iter_mut().flatten() {
            event.time = event.time.map(|time| Written::Ns(time.number().saturating_mul(factor)));
        }
    }
}
