//! The top level: title, story, hypothesis, owner, tier, seed and revision.

use wrack_history::Seed;

use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::policy::SEED_MAX;
use crate::value;

/// The keys of the top level that are not sections.
#[derive(Default)]
pub(crate) struct Heading {
    pub title: String,
    pub story: String,
    pub hypothesis: String,
    pub owner: String,
    pub tier: Option<u8>,
    pub seed: Option<Seed>,
    pub revision: Option<u32>,
}

pub(crate) fn read(root: &mut Fields) -> Heading {
    Heading {
        title: root.read_required("title", value::title).unwrap_or_default(),
        story: root.read_required("story", value::words).unwrap_or_default(),
        hypothesis: root.read_required("hypothesis", value::words).unwrap_or_default(),
        owner: root.read("owner", value::words).unwrap_or_default(),
        tier: root.read("tier", |item| value::whole(item, 1, 3)).map(|tier| tier as u8),
        seed: root.read("seed", seed),
        revision: root.read("revision", |item| Ok(value::whole(item, 0, u32::MAX.into())? as u32)),
    }
}

/// `17`, or `"17@12.4s:903"` for a run that branches.
fn seed(item: &Item) -> Result<Seed, ParseError> {
    match item.get_ref().as_str() {
        Some(text) => text.parse().map_err(|error: String| {
            ParseError::new(item.span(), format!("{text:?} is not a seed"), error)
        }),
        None => value::whole(item, 0, SEED_MAX).map(|seed| Seed::from(seed as u64)),
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    #[test]
    fn a_scenario_needs_a_title_and_a_story() {
        check("# title = \n", "missing key `title`\n`title` is required");
        check("story = «\" \"»", "`story`: an empty string\nwrite some text here");
        check("seed = «-1»", "`seed`: -1 is out of bounds");
        check(
            "seed = «\"17@12.4s\"»",
            "`seed`: \"17@12.4s\" is not a seed\na branch is a time and a seed",
        );
    }
}
