//! `wrack review`: finds the weak points of an architecture, and measures fixes for them.

mod folder;
mod lab;

use std::path::{Path, PathBuf};

use wrack_reports::review::{self as report, Review};
use wrack_review::{Depth, Subject};
use wrack_runner::Catalogue;
use wrack_scenario::{Given, Scenario};

use super::work::Terms;
use super::{files, limit_jobs};
use crate::cli::{self, TableFormat};
use crate::exit::{Exit, Failure};
use crate::output::{self, lock_folder, print};
pub use folder::FILES;
use lab::Runs;

pub fn review(designs: &Catalogue, options: &cli::Review) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let names = designs.names();
    let source = files::one(&options.file, &names)?;
    let scenario =
        &files::read_for(vec![source], &names, Given::default(), &options.set.single()?)?[0];
    let request = Request {
        scenario,
        depth: if options.no_fixes { Depth::Capacity } else { Depth::Fixes },
        out: &options.out,
        runs_from: options.runs_from.iter().chain(options.resume.then_some(&options.out)).collect(),
        shard: options.shard,
    };
    let terms =
        Terms { time_limit: options.time_limit, cpu_limit: options.cpu_limit, ..Terms::default() };
    let Some(review) = request.execute(designs, terms)? else { return Ok(Exit::AsExpected) };
    let page = options.out.join(folder::PAGE);
    match options.format {
        TableFormat::Human => {
            output::show(report::human(&review))?;
            output::announce(&page)?;
        }
        TableFormat::Json => {
            print(serde_json::to_string_pretty(&review).expect("it is plain data") + "\n")?
        }
        TableFormat::Markdown => print(report::markdown(&review).without_charts())?,
    }
    if options.open {
        output::browser::open(&page);
    }
    Ok(match (review.findings.is_empty(), review.is_complete()) {
        (false, _) => Exit::NotAsExpected,
        (true, false) => Exit::Unknown,
        (true, true) => Exit::AsExpected,
    })
}

/// A review, as this command and the gate ask for it.
pub(super) struct Request<'a> {
    pub scenario: &'a Scenario,
    pub depth: Depth,
    pub out: &'a Path,
    /// The folders whose runs need not be repeated.
    pub runs_from: Vec<&'a PathBuf>,
    pub shard: Option<(u64, u64)>,
}

impl Request<'_> {
    /// Runs the review and writes its folder. A shard only stores its runs, and returns `None`.
    pub fn execute(&self, designs: &Catalogue, terms: Terms) -> Result<Option<Review>, Failure> {
        let Self { scenario, depth, out, .. } = *self;
        let subject = Subject::new(scenario, designs)
            .map_err(|reason| Failure::input(format!("{}: {reason}", scenario.path)))?;
        lock_folder(out)?;
        let mut runs = Runs::open(self, terms)?;
        folder::clear(out)?;
        let reviewed = wrack_review::review(scenario, subject, depth, &mut runs);
        let stored = runs.finish()?;
        if let Some((number, count)) = self.shard {
            print(format!("shard {number}/{count}: stored {stored} runs in {}\n", out.display()))?;
            return Ok(None);
        }
        folder::write(out, scenario, reviewed).map(Some)
    }
}
