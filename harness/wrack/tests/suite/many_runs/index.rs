//! The page that lists many runs.

use tempfile::TempDir;

use super::outputs::{go, project, read};
use crate::program::{Ran, TWO_SERVICES, wrack, write, write_scenario};

/// A scenario that loses updates, and expects not to.
fn failing() -> String {
    format!("{TWO_SERVICES}[variants.blind_rmw]\nexpect = 'valid'\n")
}

/// The headings and the linked groups of an index, from top to bottom. Asserts that each link leads to a report.
fn outline(folder: &TempDir, out: &str) -> Vec<String> {
    let page = read(folder, &format!("{out}/index.html"));
    let mut outline = Vec::new();
    for part in page.split("<h") {
        if let Some(heading) = part.strip_prefix("2 id=\"") {
            outline.push(format!("#{}", heading.split('"').next().unwrap()));
        }
        if let Some(link) = part.strip_prefix("3><a href=\"") {
            let (target, rest) = link.split_once("\">").unwrap();
            assert!(
                read(folder, &format!("{out}/{}", target.replace("%23", "#"))).contains("of-run")
            );
            outline.push(rest.split('<').next().unwrap().into());
        }
    }
    outline
}

#[test]
#[ignore = "slow"]
fn a_gate_lists_new_failures_then_known_ones_then_the_rest() {
    let folder = project();
    write(&folder, "known.toml", failing());
    write(&folder, "later.toml", TWO_SERVICES);
    let gate = "gate known.toml later.toml --seeds 0..1";
    go(&folder, &format!("{gate} --write-baseline base.json"))
        .exits(1)
        .eprints("wrack-gate/index.html");
    assert_eq!(
        outline(&folder, "wrack-gate"),
        ["#failed", "known blind_rmw", "#passed", "known", "later"]
    );
    write(&folder, "later.toml", failing());
    go(&folder, &format!("{gate} --baseline base.json")).exits(1);
    assert_eq!(
        outline(&folder, "wrack-gate")[..5],
        ["#new", "later blind_rmw", "#failed", "known blind_rmw", "#passed"]
    );
    go(&folder, "gate absent.toml").exits(74);
    let sample = folder.path().join("wrack-gate/samples/known/reference.html");
    assert!(sample.exists(), "a gate that cannot start deletes nothing");
    go(&folder, "gate later.toml --seeds 0..1").exits(1);
    assert!(!sample.exists());
}

#[test]
#[ignore = "slow"]
fn a_gate_shows_the_same_causes_as_the_reports_that_it_links_to() {
    let folder = project();
    write(&folder, "lost.toml", failing());
    let outage = "design.name = 'single-writer'
        workload = { name = 'register', rate = '20/s' }
        phases = { faults = '6s', quiet = '4s' }
        fault = [{ kind = 'crash', target = { role = 'owner' }, at = '2s' }]
        slo = [{ metric = 'latency', at_most = '1h' }, { metric = 'availability', at_least = '99%' }]";
    write_scenario(&folder, "down.toml", outage);
    go(&folder, "sweep lost.toml down.toml --variant all --seeds 0..1 --out swept").exits(1);
    for input in ["lost.toml down.toml --seeds 0..1", "swept"] {
        go(&folder, &format!("gate {input}")).exits(1);
        let index = read(&folder, "wrack-gate/index.html");
        for group in ["lost/blind_rmw", "down/reference"] {
            let report = read(&folder, &format!("wrack-gate/{group}/0/report.html"));
            let (_, rest) = report.split_once("<p class=\"cause\">").unwrap();
            let (cause, _) = rest.split_once("</p>").unwrap();
            assert!(index.contains(&format!("<b>Cause:</b> {cause}")), "{input}: {cause}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_page_in_an_output_folder_has_a_stylesheet_and_any_other_page_is_one_file() {
    const LINK: &str = "<link rel=\"stylesheet\" href=\"";
    let folder = project();
    write(&folder, "lost.toml", failing());
    go(&folder, "gate lost.toml --seeds 0..1").exits(1);
    go(&folder, "sweep two.toml --seeds 0..1").exits(0);
    for page in [
        "wrack-gate/index.html",
        "wrack-gate/lost/blind_rmw/0/report.html",
        "wrack-gate/samples/lost/reference.html",
        "wrack-sweep/report.html",
    ] {
        let html = read(&folder, page);
        let name = html.split_once(LINK).unwrap().1.split('"').next().unwrap();
        let file = std::fs::read_to_string(folder.path().join(page).with_file_name(name)).unwrap();
        let (_comment, styles) = file.split_once('\n').unwrap();
        assert!(html.contains(&format!("<style>{styles}</style>")), "{page}");
    }
    for result in ["wrack-gate/lost/blind_rmw/0", "wrack-sweep"] {
        go(&folder, &format!("report {result} --out alone.html")).exits(0);
        assert!(!read(&folder, "alone.html").contains(LINK), "{result}");
    }
}

#[test]
#[ignore = "slow"]
fn a_run_lists_failures_first_and_its_index_lasts_as_long_as_its_reports() {
    let folder = project();
    write(&folder, "bug#7.toml", failing());
    go(&folder, "run two.toml bug#7.toml --variant all").exits(1).eprints("wrack-out/index.html");
    let expected = ["#failed", "bug#7 blind_rmw", "#passed", "two", "two blind_rmw", "bug#7"];
    assert_eq!(outline(&folder, "wrack-out"), expected);
    go(&folder, "run two.toml").exits(0);
    assert_eq!(outline(&folder, "wrack-out"), expected);
    go(&folder, "run two.toml --set design.services=3").exits(0);
    assert!(!folder.path().join("wrack-out/index.html").exists());
}

#[test]
#[ignore = "slow"]
fn a_users_index_page_stays() {
    let folder = project();
    write(&folder, "public/index.html", "<h1>Our site</h1>");
    go(&folder, "gate two.toml --seeds 0..1 --out public")
        .exits(0)
        .eprints("public/wrack-index.html");
    assert_eq!(read(&folder, "public/index.html"), "<h1>Our site</h1>");
}

#[test]
#[ignore = "slow"]
fn open_names_the_page_and_keeps_the_exit_code_without_a_browser() {
    let folder = project();
    let pages = [
        ("run two.toml", "wrack-out/two/reference/0/report.html"),
        ("run two.toml --seeds 0..2", "wrack-out/index.html"),
        ("gate two.toml --seeds 0..1", "wrack-gate/index.html"),
    ];
    for (words, page) in pages {
        let mut command = wrack();
        command
            .args(words.split(' '))
            .arg("--open")
            .env("BROWSER", "./absent")
            .current_dir(&folder);
        Ran::of(&mut command).exits(0).eprints(&format!("could not open {page} (./absent: "));
    }
}
