//! Pages of game days, tested with synthetic runs.

use wrack_history::Run;
use wrack_history::gameday::{
    CheckDone, GAMEDAY_FORMAT, GameDay, Sign, SignalSeen, Standing, StepDone, Stopped,
};
use wrack_reports::play::{Charts, Choice, ChoiceOutcome, Comparison, Figure, Recording};
use wrack_reports::{StepRuns, gameday_postmortem, gameday_report};

use crate::sample;

const HOSTILE: &str = "<script>alert('1')</script>\"'&";

fn recording(run: &Run, words: &str) -> Recording {
    let figures = vec![(words.into(), Figure::new(words, words))];
    Recording { charts: Charts::of_result(run), figures }
}

fn step_runs(index: usize, run: Run, words: &str) -> StepRuns {
    StepRuns {
        index,
        recording: recording(&run, words),
        run,
        actions: Vec::new(),
        remedies: Vec::new(),
        answer: words.into(),
        evidence: None,
    }
}

fn day(words: &str) -> (GameDay, Vec<StepRuns>) {
    let mut runs =
        vec![step_runs(0, sample::invalid(300), words), step_runs(1, sample::valid(300), words)];
    let played = runs[0].recording.clone();
    let compared = |run: Run| {
        let columns = [("As played", played.clone()), ("With the remedy", recording(&run, words))];
        ChoiceOutcome {
            statement: words.into(),
            comparison: Comparison::new(&columns, words.into(), Some(&run)),
            replay: Some(words.into()),
        }
    };
    let remedies = [Ok(sample::valid(200)), Ok(Run::default()), Err(words.into())];
    runs[0].remedies =
        remedies.map(|run| Choice { title: words.into(), outcome: run.map(compared) }).into();
    let signal = |sign, standing, at_ns| SignalSeen {
        sign,
        within_ns: Some(5_000_000_000),
        standing,
        seeds: 1,
        at_ns,
    };
    let step = |run: &Run| StepDone {
        title: words.into(),
        scenario: words.into(),
        variant: words.into(),
        hidden: true,
        question: words.into(),
        expected: "LIN".into(),
        seeds: 1,
        found: 1,
        standing: Standing::AsExpected,
        signals: vec![
            signal(Sign::Anomaly("LIN".into()), Standing::AsExpected, Some(12_031_000_000)),
            signal(Sign::People(words.into()), Standing::Open, None),
        ],
        example_seed: Some(run.seed),
        slos: run.slos.clone(),
        ..StepDone::default()
    };
    let steps = vec![
        step(&runs[0].run),
        step(&runs[1].run),
        StepDone { title: words.into(), standing: Standing::Open, ..StepDone::default() },
    ];
    let stopped = Some(Stopped { after_step: 2, because: words.into() });
    let check =
        CheckDone { title: words.into(), standing: Standing::AsExpected, found: words.into() };
    let day = GameDay {
        format: GAMEDAY_FORMAT,
        title: words.into(),
        objective: words.into(),
        playlist: words.into(),
        replay: words.into(),
        checks: vec![check],
        steps,
        stopped,
        standing: Standing::Unknown,
        ..GameDay::default()
    };
    (day, runs)
}

#[test]
fn every_text_of_a_day_is_escaped_and_the_pages_are_the_same_twice() {
    let (day, runs) = day(HOSTILE);
    for page in [gameday_report, gameday_postmortem] {
        let html = page(&day, &runs);
        assert!(!html.contains("<script>alert") && !html.contains(HOSTILE));
        assert!(html.contains("&#60;script&#62;"));
        assert_eq!(html, page(&day, &runs));
        let ids = html.split(" id=\"").skip(1).map(|rest| rest.split('"').next().unwrap());
        let mut ids: Vec<_> = ids.collect();
        ids.sort_unstable();
        let twice: Vec<_> = ids.windows(2).filter(|pair| pair[0] == pair[1]).collect();
        assert!(twice.is_empty(), "an id is used twice: {twice:?}");
    }
}

#[test]
fn a_report_has_a_summary_and_a_part_for_each_step_that_ran() {
    let (day, runs) = day("Leaders go away");
    let html = gameday_report(&day, &runs);
    for words in ["2 of 3 steps ran, 2 passed; 2 of 2 expected signals seen.", "not run"] {
        assert!(html.contains(words), "{words}");
    }
    assert!(html.contains("Stopped after step 2: Leaders go away."));
    for link in ["#s1\"", "#s2\""] {
        assert!(html.contains(link), "{link}");
    }
    assert!(html.contains("id=\"s2-timeline\"") && !html.contains("id=\"s3-"));
}

#[test]
fn a_report_shows_the_questions_and_folds_the_answers() {
    let (mut day, runs) = day("A day");
    day.steps[0].title = "The leader is cut off".into();
    day.steps[0].question = "Why is the value old?".into();
    day.steps.resize(500, day.steps[2].clone());
    let page = gameday_report(&day, &runs);
    let open = crate::timeline::unfolded(&page);
    assert!(open.contains("Why is the value old?") && open.contains("Later steps"));
    for answer in ["The leader is cut off", "stale_local_read", "linearizable", "Step 21"] {
        assert!(page.contains(answer) && !open.contains(answer), "{answer}");
    }
}

#[test]
fn a_post_mortem_lists_events_in_order_of_time() {
    let (day, runs) = day("Leaders go away");
    let html = gameday_postmortem(&day, &runs);
    let begins = html.find("partition begins").unwrap();
    let anomaly = html.find("linearizable: process 3 read 4");
    let over = html.find("partition ends").unwrap();
    assert!(begins < anomaly.unwrap() && anomaly.unwrap() < over);
    let first = "<dd>12.031 s, 2.03 s after the first fault</dd>";
    assert!(html.contains(first));
    assert!(html.contains("Re-test on") && html.contains("Contributing factors"));
}
