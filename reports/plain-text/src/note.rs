//! The words for notes and warnings.

use wrack_history::SmolStr;
use wrack_history::duration::seconds;
use wrack_history::event::{Leadership, Note};

use crate::text::{counted, first_few, list, short_duration};

/// The whole note: its title, followed by its details.
pub fn sentence(note: &Note) -> String {
    let title = title(note);
    let Some(details) = details(note) else { return title };
    let is_example =
        matches!(note, Note::UnexplainedAnswers { .. } | Note::EpochWentBack { times: 2.., .. });
    let separator = if is_example { ';' } else { ':' };
    format!("{title}{separator} {details}")
}

/// What happened.
pub fn title(note: &Note) -> String {
    match note {
        Note::Info(sentence) => sentence.to_string(),
        Note::CpuidNotTrapped => "this processor cannot trap cpuid".into(),
        Note::NoIdempotencyKey { .. } => "no call had an idempotency key".into(),
        Note::EpochWentBack { times: 1, .. } => "the leader's epoch went back".into(),
        Note::EpochWentBack { times, .. } => format!("the leader's epoch went back {times} times"),
        Note::UnexplainedAnswers { count, .. } => {
            format!("the system file does not explain {count} answers, so their outcome is unknown")
        }
        Note::RacesNotSearched { .. } => "not searched for races in memory".into(),
        Note::CasNotMeasured => "availability, latency and recovery time exclude `cas`".into(),
        Note::UnevenLoad { .. } => "the load is uneven".into(),
        Note::DefaultTimeout { .. } => "a default timeout expired".into(),
        Note::PromisesNotChecked { .. } => "some promises were not checked".into(),
        Note::TasksTakeTurns => "races between threads were not tested".into(),
        Note::TcpKeepsWrites => "message framing was not tested".into(),
        Note::StaticsNotChecked => "data in a `static` was not looked for".into(),
        Note::TestFailureNotChecked { .. } => "a failed test may hide a wrong answer".into(),
        Note::TestsSkipped { .. } => "some tests never ran".into(),
        Note::RecoveredDuringPause { .. } => "recovery under load was not tested".into(),
        Note::BusyPolling { member } => format!("{member} polls without sleeping"),
        Note::StallsAffectMetrics => "latencies and backlogs may be too high".into(),
        Note::FailedWritesNotCounted => "the full disk may not have failed any write".into(),
        Note::OneMemberServesReads => "convergence was not checked".into(),
    }
}

/// Where it happened, or what to do about it.
pub fn details(note: &Note) -> Option<String> {
    Some(match note {
        Note::Info(_) => return None,
        Note::CpuidNotTrapped => {
            "rdrand is hidden from OpenSSL only, and other code that uses it does not repeat".into()
        }
        Note::NoIdempotencyKey { mock, field } => format!(
            "{mock} found no `{field}`; \
             correct its `idempotency_key`, unless members really send none"
        ),
        Note::EpochWentBack { times, before, after } => {
            let first = if *times > 1 { "first: " } else { "" };
            format!("{first}{}, and {}", leadership(before), leadership(after))
        }
        Note::UnexplainedAnswers { first, .. } => format!("the first is {first}"),
        Note::RacesNotSearched { code } => code.to_string(),
        Note::CasNotMeasured => {
            "the client program reports a mismatch as `fail`, and Wrack cannot \
            distinguish that from an error; answer `{\"ok\": false}` instead"
                .into()
        }
        Note::UnevenLoad { clients } => uneven_load(clients),
        Note::DefaultTimeout { calls, timeout_ns } => {
            let calls = Vec::from_iter(calls.iter().map(|(from, to)| format!("{from} -> {to}")));
            let timeout = wrack_history::duration::format(*timeout_ns);
            format!("{} gave up after {timeout}; set `timeout` to the real value", calls.join(", "))
        }
        Note::PromisesNotChecked { promises } => promises.join("; "),
        Note::TasksTakeTurns => "a simulated host runs one task at a time, and starts tasks in the order in which they were spawned; \
            to find such races, test the unmodified binary in virtual time".into(),
        Note::TcpKeepsWrites => "turmoil's sockets deliver each write as exactly one read; \
            import `TcpListener` and `TcpStream` from `wrack_io::tcp` instead".into(),
        Note::StaticsNotChecked => "such data survives simulated crashes; Wrack can only find it on turmoil, \
            if a key is both written and read, and the service answers within 2 s of a start with empty disks".into(),
        Note::TestFailureNotChecked { test, ns, message, doubt } => {
            format!("Wrack excused {test}, which failed at {} with: {message}. {doubt}", seconds(*ns))
        }
        Note::RecoveredDuringPause { pause_ns } => format!(
            "after the faults, the tests failed until they had sent no requests for {}. The system may only have needed time, \
             but a circuit breaker or a cached error that each request renews would look the same",
            short_duration(*pause_ns)
        ),
        Note::TestsSkipped { count } => {
            format!("the suite skips {} even without faults", crate::text::counted(*count, "tests"))
        }
        Note::BusyPolling { .. } => "it reads the clock in a tight loop, which uses up the CPU time of a search; \
            a short sleep in that loop costs almost nothing".into(),
        Note::StallsAffectMetrics => "Wrack stalled threads in this seed to look for races".into(),
        Note::FailedWritesNotCounted => "Wrack counts failed writes only with --time virtual".into(),
        Note::OneMemberServesReads => "only one member serves reads".into(),
    })
}

fn uneven_load(clients: &[(SmolStr, u32)]) -> String {
    let counts = clients.iter().map(|(name, count)| format!("{name} has {count}"));
    let all: u32 = clients.iter().map(|(_, count)| count).sum();
    format!(
        "of {}, {}; choose `workload.clients` so that they divide by {}",
        counted(all.into(), "clients"),
        list(&first_few(counts, 5)),
        clients.len()
    )
}

fn leadership(Leadership { member, epoch, ns }: &Leadership) -> String {
    format!("{member} led with epoch {epoch} at {}", seconds(*ns))
}
