//! The numbers of a report equal a naive recomputation from the exported operations.

use wrack_plain_text::text;

use super::check_law;
use super::generated_architecture::Generated;
use crate::program::{run_in, write};

const SECOND: u64 = 1_000_000_000;
const LOAD_NS: u64 = 14 * SECOND;

/// When each request of the load was due, and whether it succeeded.
fn requests(table: &str) -> Vec<(u64, bool)> {
    let mut reader = csv::Reader::from_reader(table.as_bytes());
    let header = reader.headers().unwrap().clone();
    let [due, outcome] =
        ["due_ns", "outcome"].map(|name| header.iter().position(|it| it == name).unwrap());
    let rows = reader.records().map(Result::unwrap);
    let mut requests = Vec::from_iter(
        rows.filter_map(|row| Some((row[due].parse().ok()?, &row[outcome] == "ok"))),
    );
    requests.retain(|(ns, _)| *ns < LOAD_NS);
    requests.sort_unstable();
    requests
}

#[test]
#[ignore = "slow"]
fn downtime_and_unsuccessful_requests_follow_from_the_operations() {
    check_law(0..8, |number, folder| {
        let case = Generated::new(number);
        let (kind, seconds) = (["crash", "pause"][number as usize % 2], 1 + number % 5);
        let fault = format!(
            "[phases]\nfaults = '10s'\nquiet = '4s'\nbeyond_model = true\n\
             [[fault]]\nkind = '{kind}'\ntarget = 'api'\nat = '4s'\nfor = '{seconds}s'"
        );
        write(folder, "case.toml", case.text(4, &fault));
        run_in(folder, &["run", "case.toml", "--keep", "all", "--out", "out"]);
        let result = "out/case/reference/0";
        let requests = requests(&run_in(folder, &["export", "csv", result]).out);
        let page = std::fs::read_to_string(folder.join(result).join("report.html")).unwrap();

        // The first requests are the system's start, and the fault comes later.
        let late = Vec::from_iter(requests.iter().filter(|(ns, _)| *ns > 3 * SECOND));
        let failed = late.iter().filter(|(_, is_ok)| !is_ok).count() as u64;
        let stretches = late.chunk_by(|one, next| one.1 == next.1).filter(|stretch| !stretch[0].1);
        let lengths = stretches.map(|stretch| stretch[stretch.len() - 1].0 - stretch[0].0);
        let down_ns: u64 = lengths.filter(|ns| *ns > SECOND).sum();
        let downtime = if down_ns == 0 { "none".into() } else { text::short_duration(down_ns) };
        for (name, value) in [
            ("Downtime", format!(">{downtime}<")),
            ("Unsuccessful requests", format!(">{} of ", text::count(failed))),
        ] {
            let tiles = Vec::from_iter(
                page.split(&format!(">{name}<"))
                    .skip(1)
                    .map(|rest| &rest[..rest.floor_char_boundary(200)]),
            );
            if tiles.is_empty() || tiles.iter().any(|tile| !tile.contains(&value)) {
                return Err(format!("{name} should have {value}: {tiles:?}"));
            }
        }
        Ok(())
    });
}
