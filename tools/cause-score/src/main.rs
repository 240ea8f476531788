//! Prints the score of causes: one line for each failing run, and the totals.

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;

use wrack_cause_score::{Library, Search, SeedCache, Totals, Variant, plant, score};
use wrack_explain::narrator::cause::Origin;

const USAGE: &str = "usage: wrack-cause-score [OPTIONS] [DESIGN | VARIANT | DESIGN/VARIANT | PREFIX*]...

  --runs N        failing runs for each variant (default 3)
  --first-seed N  the first seed (default 5000)
  --seeds N       the maximum number of seeds for a variant in one scenario (default 30)
  --one-in N      trace only one part in N of each run, as if it were a large one
  --held-out      score the variants that are held out, instead of those in view; a filter selects from both
  --own           explain the runs as if a user had written the design, and grade the nodes that the causes name
  --totals        print only the totals
  --plant DIR     rewrite the designs in DIR, so that the next build contains their mutants
  --mutants       score those mutants, instead of the broken variants";

#[derive(Default)]
struct Options {
    search: Search,
    is_held_out: bool,
    has_only_totals: bool,
    planted_in: Option<PathBuf>,
    scores_mutants: bool,
    filters: Vec<String>,
}

impl Options {
    fn parse(mut words: impl Iterator<Item = String>) -> Option<Self> {
        let mut options = Self::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--runs" => options.search.runs = words.next()?.parse().ok()?,
                "--first-seed" => options.search.first_seed = words.next()?.parse().ok()?,
                "--seeds" => options.search.seeds_max = words.next()?.parse().ok()?,
                "--one-in" => options.search.traced_one_in = Some(words.next()?.parse().ok()?),
                "--held-out" => options.is_held_out = true,
                "--own" => options.search.origin = Origin::Unknown,
                "--totals" => options.has_only_totals = true,
                "--plant" => options.planted_in = Some(words.next()?.into()),
                "--mutants" => options.scores_mutants = true,
                _ if word.starts_with('-') => return None,
                _ => options.filters.push(word),
            }
        }
        Some(options)
    }

    fn selects(&self, variant: Variant) -> bool {
        if self.filters.is_empty() {
            return variant.is_broken && variant.is_held_out() == self.is_held_out;
        }
        variant.is_broken && self.filters.iter().any(|filter| variant.matches(filter))
    }
}

fn main() -> ExitCode {
    let Err(error) = run() else { return ExitCode::SUCCESS };
    eprintln!("{error}");
    ExitCode::FAILURE
}

fn run() -> Result<(), Box<dyn Error>> {
    let options = Options::parse(std::env::args().skip(1)).ok_or(USAGE)?;
    if let Some(directory) = &options.planted_in {
        println!("planted {} mutants", plant(directory)?);
        return Ok(());
    }
    let library = Library::load();
    let mut variants = if options.scores_mutants { library.mutants() } else { library.variants() };
    variants.retain(|variant| options.selects(*variant));
    if variants.is_empty() {
        return Err("no variant matches".into());
    }
    let cache = SeedCache::open(&std::env::current_exe()?.with_file_name("cause-score-seeds.txt"))?;
    let runs = score(&library, &variants, options.search, &cache, &|run| {
        if !options.has_only_totals {
            println!("{}", run.line);
        }
    });
    if !options.has_only_totals && !options.scores_mutants {
        for variant in
            variants.iter().filter(|variant| runs.iter().all(|run| run.variant != **variant))
        {
            println!("NO FAILURE {variant}");
        }
    }
    println!("{}", Totals { variants: &variants, runs: &runs });
    Ok(())
}
