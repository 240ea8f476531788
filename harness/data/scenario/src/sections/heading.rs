//! The top level: title, story, hypothesis, owner, tier, seed and revision.

use wrack_history::Seed;

use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::policy::SEED_MAX;
use crate::value;

pub(crate) const TITLE: Key =
    Key::required("title", form::DESCRIPTIVE_WORDS, "The title, in one line.");
pub(crate) const STORY: Key =
    Key::required("story", form::DESCRIPTIVE_WORDS, "What happens, in a paragraph.");
pub(crate) const HYPOTHESIS: Key =
    Key::required("hypothesis", form::DESCRIPTIVE_WORDS, "What should hold.");
pub(crate) const OWNER: Key = Key::optional(
    "owner",
    form::DESCRIPTIVE_WORDS,
    "The person or team responsible for the scenario.",
);
pub(crate) const TIER: Key = Key::optional("tier", TIER_FORM, "The tier of the data.");
const TIER_FORM: Form = Form::Named {
    name: "descriptive_tier",
    doc: "A label that no run depends on.",
    form: &Form::Whole(1, 3),
};
pub(crate) const SEED: Key = Key::optional(
    "seed",
    Form::AnyOf(&[Form::Whole(0, SEED_MAX), Form::Pattern("^[0-9]", &["17@12.4s:903"])]),
    "The one seed to run, even if a command requests a range of seeds.",
);
pub(crate) const REVISION: Key = Key::optional(
    "revision",
    Form::Whole(0, u32::MAX as i64),
    "The revision of the engine with which `seed` showed the anomaly.",
);
pub(crate) const TABLE: Table = Table::of(&[TITLE, STORY, HYPOTHESIS, OWNER, TIER, SEED, REVISION]);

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

/// An architecture needs no prose. `default_title` is the title of one that has none.
pub(crate) fn read(root: &mut Fields, default_title: Option<String>) -> Heading {
    let is_required = default_title.is_none();
    let mut prose = |key, read: fn(&Item) -> _| root.parse(Key { is_required, ..key }, read);
    let title = prose(TITLE, value::title).or(default_title).unwrap_or_default();
    let story = prose(STORY, value::words);
    let hypothesis = prose(HYPOTHESIS, value::words);
    Heading {
        title,
        story: story.unwrap_or_else(|| "Users send their usual load to the architecture.".into()),
        hypothesis: hypothesis
            .unwrap_or_else(|| "It keeps its promises, and meets its SLOs.".into()),
        owner: root.parse(OWNER, value::words).unwrap_or_default(),
        tier: root.whole(TIER).map(|tier| tier as u8),
        seed: root.parse(SEED, seed),
        revision: root.whole(REVISION).map(|revision| revision as u32),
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
