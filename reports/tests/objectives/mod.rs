//! Objectives in the terminal and in the report.

use wrack_history::Run;
use wrack_history::duration::SECOND;
use wrack_history::gate::{Measured, Unit};
use wrack_history::objective_chart::{Blame, Curve, ObjectiveChart, Shape};
use wrack_history::run::Slo;
use wrack_reports::{Links, html, human_brief};

use crate::sample;

/// The run with a lag of 8 s against a limit of 2 s as its last objective.
pub fn with_lag(mut run: Run, met: Option<bool>) -> Run {
    let measured =
        Measured { number: 8 * SECOND, unit: Unit::Ns, higher_is_better: false, events: 9 };
    run.slos[2] = Slo {
        name: "event-lag".into(),
        objective: "at most 2s".into(),
        observed: "8s".into(),
        met,
        measured: Some(measured),
        limit: Some(2 * SECOND),
        pooled: None,
    };
    run
}

/// Adds the curve of that lag, with a gap, and blames the second fault.
pub fn draw(run: &mut Run) {
    let points = vec![(0, Some(0)), (10 * SECOND, None), (20 * SECOND, Some(8 * SECOND as i64))];
    let curve = Some(Curve { shape: Shape::Intervals, points });
    let chart = ObjectiveChart {
        curve,
        blame: Some(Blame::Tested(1, Some(true))),
        ..ObjectiveChart::default()
    };
    run.picture.objectives = vec![ObjectiveChart::default(), ObjectiveChart::default(), chart];
}

fn between<'a>(text: &'a str, from: &str, to: &str) -> &'a str {
    text.split_once(from).expect(from).1.split_once(to).expect(to).0
}

fn first_screen(run: &Run) -> String {
    between(&html(run), "id=\"verdict\"", "The whole run").into()
}

#[test]
fn the_headline_is_the_worst_of_guarantees_and_objectives() {
    for (run, met, title, word) in [
        (sample::valid(99), Some(true), "valid", "valid"),
        (sample::valid(99), None, "unknown", "unknown"),
        (sample::valid(99), Some(false), "SLO missed", "MISSED"),
        (sample::unknown(99), Some(false), "SLO missed", "MISSED"),
        (sample::invalid(99), Some(false), "invalid", "INVALID"),
    ] {
        let run = with_lag(run, met);
        let (page, text) = (html(&run), human_brief(&run, &Links::default()));
        assert_eq!((between(&page, "<title>", ":"), between(&text, "", ":")), (title, word));
        assert!(first_screen(&run).contains(&format!("</svg>{}<", word.to_uppercase())));
        assert_eq!(first_screen(&run).contains("event-lag"), met != Some(true));
        assert_eq!(page.contains("tiles of-valid"), met == Some(true));
        assert!(text.contains("event-lag at most 2s: 8s"), "{text}");
        assert!(run.doubts.iter().all(|doubt| text.contains(doubt)), "{text}");
    }
}

#[test]
fn a_miss_has_a_bar_or_its_curve_with_gaps_and_its_fault() {
    let mut run = with_lag(sample::valid(99), Some(false));
    assert!(first_screen(&run).contains("class=\"by-limit\" d=\"M200 0V"));
    draw(&mut run);
    let screen = first_screen(&run);
    assert_eq!(
        between(&screen, "class=\"values color-0 dash-0\" d=\"", "\"").matches('M').count(),
        2
    );
    for report in [screen, human_brief(&run, &Links::default())] {
        assert!(report.contains("riggered by F2, the "), "{report}");
    }
}

#[test]
fn an_expected_miss_is_shown_like_an_expected_anomaly() {
    for (met, words) in
        [(false, "the scenario says that the system misses"), (true, "did not show it")]
    {
        let mut run = with_lag(sample::valid(99), Some(met));
        run.expected_misses.push("event-lag".into());
        assert!(human_brief(&run, &Links::default()).contains(words));
        assert!(first_screen(&run).contains(words));
        assert_eq!(first_screen(&run).contains("</svg>as expected<"), !met);
    }
}
