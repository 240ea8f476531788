//! Laws about the queues of events.

use super::check_law;
use super::operated::{Choices, Results, WITH_QUEUES, design_and_load};

/// The law estimates the mean wait from this many quantiles.
const QUANTILES: usize = 10;

/// Queued events are processed, dead or waiting, so the backlog is empty at the end of a valid run. Little's law holds: the
/// area under the backlog, which is its mean depth times the run's length, equals the number of events times their mean wait.
///
/// An invalid or unknown run can have lost events, which wait for ever. The law does not apply to the queue in front of a
/// node's workers.
#[test]
fn queued_events_are_processed_dead_or_waiting_and_satisfy_littles_law() {
    check_law(0..18, |number, folder| {
        let Some(results) = Results::of(folder, "case", &scenario(number), number) else {
            return Ok(());
        };
        let design = &results.result["design"];
        let backlog = gauges(&results, "gauge.backlog").next().unwrap_or_default();
        if results.result["verdict"] != "valid" || backlog.is_empty() {
            return Ok(());
        }
        for series in gauges(&results, "gauge.queued").chain([backlog.clone()]) {
            if let Some((_, left @ 1..)) = series.last() {
                return Err(format!("{design}: {left} events wait at the end of a valid run"));
            }
        }
        let waits_ns: Option<Vec<_>> = (0..QUANTILES).map(|slo| results.measured(slo)).collect();
        let Some(waits_ns) = waits_ns else { return Ok(()) };
        let events = results.result["slos"][0]["measured"]["events"].as_u64().unwrap();
        let operations = results.result["counts"].as_object().unwrap().values();
        if events > operations.filter_map(serde_json::Value::as_u64).sum() {
            return Err(format!("{design}: {events} events, which is more than the operations"));
        }
        // Each tenth of the events waits for between two neighbouring quantiles, which are accurate to a few percent.
        let total_ns = |waits: &[u64]| events * waits.iter().sum::<u64>() / QUANTILES as u64;
        let least_ns = total_ns(&waits_ns[..QUANTILES - 1]) / 10 * 9;
        let most_ns = total_ns(&waits_ns) / 10 * 11;
        // The backlog has the peak of each interval, in which an event can count for two partial intervals more. The queues
        // have their depth at the end of each interval, and an event leaves them before it is applied.
        let interval_ns = backlog[0].0;
        let area_ns = |series: &[(u64, u64)]| {
            series.iter().map(|(_, depth)| depth * interval_ns).sum::<u64>()
        };
        let backlog_ns = area_ns(&backlog);
        if backlog_ns < least_ns || backlog_ns > most_ns + 2 * events * interval_ns {
            return Err(format!(
                "{design}: the backlog's area is {backlog_ns}, not {least_ns} to {most_ns}"
            ));
        }
        let queued_ns: u64 = gauges(&results, "gauge.queued").map(|series| area_ns(&series)).sum();
        if queued_ns > most_ns + events * interval_ns {
            return Err(format!("{design}: the queues' area is {queued_ns}, more than {most_ns}"));
        }
        Ok(())
    });
}

/// A design with a queue, a fault, a busy node and an action.
fn scenario(number: u64) -> String {
    let choices = &mut Choices::new(number);
    let is_outbox = number.is_multiple_of(2);
    let (design, workload) = if is_outbox {
        ("outbox", "append-set")
    } else {
        WITH_QUEUES[number as usize / 2 % WITH_QUEUES.len()]
    };
    let keys =
        if is_outbox { choices.one_of(&["relays = 1", "relays = 2\nactive = 2"]) } else { "" };
    let (mut text, nodes) = design_and_load(design, keys, workload, choices.one_of(&[20, 50]));
    let [busy, faulty, operated] = [(); 3].map(|()| choices.one_of(&nodes));
    let service_time = choices.one_of(&["100us", "2ms", "8ms"]);
    let kind = choices.one_of(&["crash", "pause", "partition", "loss"]);
    text += &format!(
        "[phases]\nfaults = '12s'\nquiet = '3s'\n[[capacity]]\ntarget = '{busy}'\nservice_time = '{service_time}'\n\
         [[fault]]\nkind = '{kind}'\ntarget = '{faulty}'\nat = '7s'\nfor = '2s'\nmin_effect = 0\n"
    );
    let mut actions = vec![
        vec![format!("kind = 'restart'\ntarget = '{operated}'")],
        vec![format!("kind = 'stop'\ntarget = '{operated}'\nfor = '2s'")],
        vec![format!("kind = 'add-capacity'\ntarget = '{busy}'\nworkers = 2")],
        vec!["kind = 'set'\nvariant = 'reference'".to_owned()],
    ];
    if is_outbox {
        let deploy = |variant| format!("kind = 'set'\ntarget = 'orders'\nvariant = '{variant}'");
        actions.push(vec![deploy("dual_write"), deploy("reference")]);
        actions.push(vec![deploy("reference"), deploy("dual_write")]);
    }
    for (keys, at) in choices.one_of(&actions).iter().zip(["1s", "5s"]) {
        text += &format!("[[action]]\nat = '{at}'\noptional = true\n{keys}\n");
    }
    for quantile in 1..=QUANTILES {
        let percent = 100 * quantile / QUANTILES;
        text +=
            &format!("[[slo]]\nmetric = 'backlog-age'\nquantile = 'p{percent}'\nat_most = '1h'\n");
    }
    text
}

/// The points of each series with this name.
fn gauges(results: &Results, name: &str) -> impl Iterator<Item = Vec<(u64, u64)>> {
    let all = results.picture["series"].as_array().unwrap().iter();
    let named = all.filter(move |series| series["name"] == name);
    named.map(|series| serde_json::from_value(series["points"].clone()).unwrap())
}
