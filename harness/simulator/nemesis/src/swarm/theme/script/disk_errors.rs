//! Writes and syncs fail for a moment, the member carries on, and a restart then shows what reached its disk.

use wrack_history::duration::MILLISECOND as MS;
use wrack_history::fault::failpoints::{AIMING_PAUSE_NS, KNOWN_PLACE};
use wrack_history::{Setting, Target, When};

use super::{EPISODES_MAX, Script, Span};
use crate::swarm::theme::{CRASH, DISK_ERROR, DISK_FULL, FAILPOINT, PAUSE};

/// With some free space, a write can fail halfway.
const SPARE_BYTES: [i64; 4] = [0, 0, 4 << 10, 32 << 10];

impl Script<'_> {
    pub(super) fn disk_errors(&mut self) {
        let kinds = self.disk_faults();
        let episodes = self.episodes().max(kinds.len() as u64);
        let length_ns = self.phase_ns / episodes / MS * MS;
        for (episode, kind) in (0..episodes).zip(kinds.iter().cycle()) {
            let begin_ns = episode * length_ns;
            let at_ns = begin_ns + self.share(length_ns, 20..=40);
            let lasts_ns = self.duration(10 * MS, (length_ns / 4).max(10 * MS));
            let mut settings = vec![("target", Setting::Target(Target::Count(1)))];
            if *kind == DISK_FULL {
                let spare = *self.stream.pick(&SPARE_BYTES).expect("there are some");
                settings.push(("spare", Setting::Integer(spare)));
            }
            self.add(kind, Span { at_ns, lasts_ns }, settings);
            self.restart_late_in(Span { at_ns: begin_ns, lasts_ns: length_ns });
        }
    }

    /// Pauses a member right before the call at each of the next known places, and lets its disk fail until just afterwards.
    pub(super) fn disk_errors_at_places(&mut self, turn: u64) {
        let first_ns = self.phase_ns / 4;
        let length_ns = (self.phase_ns - first_ns) / EPISODES_MAX / MS * MS;
        for episode in 0..EPISODES_MAX {
            let span = Span { at_ns: first_ns + episode * length_ns, lasts_ns: length_ns };
            let number = turn.wrapping_mul(EPISODES_MAX).wrapping_add(episode);
            let settings = [
                ("point", Setting::Choice(format!("{KNOWN_PLACE}{number}").into())),
                ("action", Setting::Choice(PAUSE.into())),
                ("down", Setting::Duration(AIMING_PAUSE_NS)),
            ];
            self.add(FAILPOINT, Span { lasts_ns: self.phase_ns, ..span }, settings);
            for kind in self.disk_faults() {
                let one = Setting::Target(Target::Count(1));
                self.add(kind, Span { lasts_ns: 3 * AIMING_PAUSE_NS, ..span }, [("target", one)]);
                let fault = self.faults.last_mut().expect("it begins within the phase");
                let nth = episode as u32 + 1;
                fault.when = When::OnFact { fact: "paused".into(), by: None, nth, delay_ns: 0 };
            }
            if episode % 2 == 1 && self.has(CRASH) {
                self.restart_late_in(span);
            }
        }
    }

    fn disk_faults(&self) -> Vec<&'static str> {
        [DISK_FULL, DISK_ERROR].into_iter().filter(|kind| self.has(kind)).collect()
    }

    /// A crash loses nothing that the member has written, so any loss is due to the failed calls.
    fn restart_late_in(&mut self, Span { at_ns, lasts_ns }: Span) {
        let at_ns = at_ns + self.share(lasts_ns, 80..=90);
        let span = Span { at_ns, lasts_ns: (lasts_ns / 16).max(MS) };
        self.add(CRASH, span, [("target", Setting::Target(Target::All))]);
    }
}
