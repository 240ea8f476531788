//! A law about the numbers of requests that Wrack shows.

use super::generated_architecture::Generated;
use super::operated::{Choices, Results, design_and_load};
use super::{Coverage, check_partial_law};

/// The number in front of these words; 0 if the text does not have them.
fn number_before(text: &str, words: &str) -> u64 {
    let Some((start, _)) = text.split_once(words) else { return 0 };
    start.rsplit([' ', '(', '>']).next().unwrap().replace(',', "").parse().unwrap()
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    text.split_once(start)?.1.split(end).next()
}

/// The terminal and the report count the same outcomes under the same names. The unsuccessful requests are those that
/// availability lacks, and their tile accounts for every operation that failed or has an unknown outcome.
///
/// There is no such tile if the load generator could not keep up.
#[test]
fn the_terminal_and_all_parts_of_a_report_count_the_same_requests() {
    check_partial_law(0..12, |number, folder| {
        let Some(results) = Results::of(folder, "case", &scenario(number), number) else {
            return Ok(Coverage::Skipped);
        };
        let count = |outcome: &str| results.result["counts"][outcome].as_u64().unwrap();
        let caption = between(&results.report, "The whole run</h2>", "</p>").unwrap();
        let terminal = results.ran.out.split_whitespace().collect::<Vec<_>>().join(" ");
        for (outcome, words) in
            [("ok", " ok,"), ("fail", " failed,"), ("info", " with unknown outcome)")]
        {
            for (place, text) in [("terminal", terminal.as_str()), ("report", caption)] {
                if number_before(text, words) != count(outcome) {
                    return Err(format!("the {place} has another number of `{outcome}`"));
                }
            }
        }
        let Some(served) = results.measured(0) else { return Ok(Coverage::Skipped) };
        let tile =
            between(&results.report, "<dt>Unsuccessful requests</dt>", "</dd>").ok_or("no tile")?;
        let [failed, unknown, late, unsent, excused] = [
            " failed",
            " with unknown outcome",
            " ok but too late",
            " never sent",
            " that got a valid refusal",
        ]
        .map(|words| number_before(tile, words));
        let unsuccessful = number_before(tile, " of ");
        let all = number_before(tile, " requests");
        let adds_up = failed + unknown + late + unsent == unsuccessful
            && failed <= count("fail")
            && unknown <= count("info")
            && failed + unknown + excused == count("fail") + count("info");
        if !adds_up || ((all - unsuccessful) * 1_000_000 / all).abs_diff(served) > 1 {
            return Err(format!("{tile} does not fit {}", results.result["counts"]));
        }
        Ok(Coverage::Tested)
    });
}

/// A design or an architecture, in which one node is in trouble.
fn scenario(number: u64) -> String {
    let choices = &mut Choices::new(number);
    let (text, nodes) = if number.is_multiple_of(2) {
        let design = choices.one_of(&["failover", "raft", "retries", "single-writer"]);
        design_and_load(design, "", "register", 40)
    } else {
        Generated::new(number).text_and_nodes()
    };
    let kind = choices.one_of(&["'crash'", "'crash'\nkills = 'process'", "'pause'", "'partition'"]);
    let node = choices.one_of(&nodes);
    format!(
        "{text}[phases]\nfaults = '6s'\nquiet = '4s'\n[[slo]]\nmetric = 'availability'\nat_least = '0.01%'\n\
         [[fault]]\nkind = {kind}\ntarget = '{node}'\nat = '2s'\nfor = '3s'\nmin_effect = 0\n"
    )
}
