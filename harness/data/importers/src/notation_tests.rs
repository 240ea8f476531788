//! Generated files: timestamps, error texts, column order and keys must not change what a history means.

use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, any};
use proptest::sample::select;
use proptest::{prop_assert, prop_assert_eq, proptest};
use wrack_history::check::DOUBT;

use crate::tests::lines;
use crate::{ImportError, Imported, Reading, Recorded, read};

fn import(text: &str) -> Result<Imported, ImportError> {
    read("f", text.as_bytes(), &Reading { model: "register", ..Reading::default() })
}

/// The operations of a file, without their errors.
fn operations(text: &str) -> Vec<String> {
    let mut imported = import(text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    for operation in &mut imported.history.operations {
        operation.details = None;
    }
    lines(&imported)
}

/// The lines of a history.txt in which three clients take turns, and a fourth has the last word.
fn events() -> impl Strategy<Value = Vec<String>> {
    vec((0..3_usize, select(&["ok", "fail"][..])), 0..90).prop_map(|turns| {
        let mut open = [None; 4];
        let mut events = Vec::new();
        for (index, (client, outcome)) in turns.into_iter().chain([(3, "ok"); 2]).enumerate() {
            if let Some(value) = open[client].take() {
                events.push(format!("{client}\t:{outcome}\t:write\t{value}\n"));
            } else {
                open[client] = Some(index);
                events.push(format!("{client}\t:invoke\t:write\t{index}\n"));
            }
        }
        events
    })
}

fn logged(event: &str, second: u32) -> String {
    let time = format!("2026-03-04 10:{:02}:{:02},000", second / 60, second % 60);
    format!("{time}{{GMT}}\tINFO\t[worker] jepsen.util: {event}")
}

fn error_text() -> impl Strategy<Value = String> {
    const PIECES: &[&str] = &[
        "\n",
        "\r\n",
        ",",
        ", a, b",
        "\"",
        "[",
        "}",
        "#",
        ";",
        "\\",
        "no leader ",
        "at jepsen.util$retry",
        "\n {:type :fail :f :x}",
        "\n3 :ok replies ",
    ];
    vec(select(PIECES), 1..12).prop_map(|pieces| pieces.concat())
}

/// A table of three writes with these error cells, and its columns in this order.
fn table(errors: [&str; 3], order: &[usize]) -> String {
    let rows = [
        ["client", "op", "value", "start", "end", "status", "error"],
        ["0", "write", "1", "1", "2", "info", errors[0]],
        ["1", "write", "2", "3", "4", "info", errors[1]],
        ["2", "write", "3", "5", "6", "info", errors[2]],
    ];
    rows.map(|row| Vec::from_iter(order.iter().map(|column| row[*column])).join(",") + "\n")
        .concat()
}

fn column_order() -> impl Strategy<Value = Vec<usize>> {
    Just(Vec::from_iter(0..7)).prop_shuffle()
}

proptest! {
    #[test]
    fn no_clock_changes_the_order_of_a_log(events in events(), seconds in vec(0..3600_u32, 92)) {
        let timed = events.iter().zip(&seconds).map(|(event, second)| logged(event, *second));
        let log = String::from_iter(timed);
        prop_assert_eq!(operations(&log), operations(&events.concat()));
        if seconds[0] > seconds[1] + 1 {
            prop_assert!(import(&log).unwrap().assumed.iter().any(|said| said.name == DOUBT));
        }
    }

    #[test]
    fn a_silence_after_a_clock_fault_may_be_a_jump(silence in 0..1800_u32, moves_clock: bool) {
        let fault = if moves_clock { "bump" } else { "kill" };
        let log = logged("0\t:invoke\t:write\t1\n", 0)
            + &logged(&format!(":nemesis\t:info\t:{fault}\tnil\n"), 0)
            + &logged("0\t:ok\t:write\t1\n", silence);
        let assumed = import(&log).unwrap().assumed;
        let is_doubted = assumed.iter().any(|said| said.words.contains("jumped forward"));
        prop_assert_eq!(is_doubted, silence > if moves_clock { 1 } else { 900 });
    }

    #[test]
    fn a_log_can_have_its_newest_line_first(events in events()) {
        let timed = events.iter().zip(0..100).map(|(event, second)| logged(event, second));
        prop_assert_eq!(operations(&String::from_iter(timed.rev())), operations(&events.concat()));
    }

    #[test]
    fn an_error_in_a_log_is_free_text(events in events(), error in error_text(), is_log: bool) {
        let mut text = String::new();
        for event in &events {
            text += &if is_log { logged(event, 0) } else { event.clone() };
            if event.contains(":fail") {
                text.insert_str(text.len() - 1, &format!("\t{error}"));
            }
        }
        prop_assert_eq!(operations(&text), operations(&events.concat()));
    }

    #[test]
    fn any_column_can_have_several_lines(order in column_order(), error in error_text()) {
        let quoted = format!("\"{}\"", error.replace('"', "\"\"").replace("3 :ok", "3 ok"));
        let text = table([&quoted, "", &quoted], &order);
        prop_assert_eq!(operations(&text), operations(&table([""; 3], &order)));
    }

    #[test]
    fn stray_quotation_marks_never_swallow_a_row(order in column_order()) {
        for errors in [["\"a", "b\"", ""], ["\"a", "", "b\""], ["", "\"a", ""]] {
            let error = import(&table(errors, &order)).unwrap_err().to_string();
            prop_assert!(error.contains("not closed"), "{}", error);
        }
    }

    #[test]
    fn keys_do_not_change_the_model(
        added in vec(0..3_u8, 1..4),
        key in select(&["", "0", "1", ":a"][..]),
        is_set in any::<bool>(),
    ) {
        let event = |kind: &str, function: &str, value: String| {
            let value = if key.is_empty() { value } else { format!("[{key} {value}]") };
            format!("{{:type :{kind} :process 0 :f :{function} :value {value}}}\n")
        };
        let mut text = String::new();
        for amount in &added {
            text += &event("invoke", "add", amount.to_string());
            text += &event("ok", "add", amount.to_string());
        }
        text += &event("invoke", "read", "nil".into());
        text += &event("ok", "read", if is_set { format!("{added:?}") } else { "4".into() });
        let recorded = Recorded::of_file("f", text.as_bytes(), &Reading::default()).unwrap();
        prop_assert_eq!(recorded.model().unwrap(), if is_set { "g-set" } else { "counter" });
    }
}
