//! What the scripts can ask of the module.

use serde::Deserialize;
use serde_json::{Value, json};
use wrack_history::Seed;
use wrack_play::{Refusal, Request, Sandbox, SandboxRecord};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::Scenario;

use crate::page;

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Call {
    /// Starts a sandbox. With a record, it continues the sandbox of an instance that was aborted.
    Open { choice: Choice, record: Option<SandboxRecord> },
    /// Passes a request from the page to the sandbox.
    Ask { request: Request, real_ms: u64 },
    /// Runs a scenario as `wrack run` does, for a comparison with `scenarios/HASHES`.
    Hash { choice: Choice },
    /// Renders the HTML file.
    Page { module: String },
}

/// A scenario, and which of its runs to start.
#[derive(Deserialize)]
struct Choice {
    /// The file name for error messages.
    path: String,
    text: String,
    /// If the scenario has no such variant, its first variant runs.
    #[serde(default)]
    variant: String,
    /// Empty for the scenario's own seed.
    #[serde(default)]
    seed: String,
}

#[derive(Default)]
pub struct Playground {
    sandbox: Option<Sandbox>,
}

impl Playground {
    /// Answers a call in JSON. If the call is refused, the answer has only the key `problem`, and the sandbox is unchanged.
    pub fn answer(&mut self, call: &[u8]) -> String {
        let call = serde_json::from_slice(call).map_err(|error| error.to_string());
        let answer = call.and_then(|call| self.apply(call));
        answer.unwrap_or_else(|problem| json!({ "problem": problem })).to_string()
    }

    fn apply(&mut self, call: Call) -> Result<Value, Refusal> {
        match call {
            Call::Open { choice, record } => self.open(&choice, record),
            Call::Ask { request, real_ms } => {
                let sandbox = self.sandbox.as_mut().ok_or("No scenario is open.")?;
                let response = sandbox.answer(request, real_ms);
                Ok(json!({ "response": response, "record": sandbox.record() }))
            }
            Call::Hash { choice } => {
                let designs = Catalogue::builtin();
                let (scenario, seed) = choice.read(&designs)?;
                Ok(json!({ "hash": choice.case(&scenario, &designs).run(seed).trace_hash }))
            }
            Call::Page { module } => Ok(json!({ "page": page::render(&module) })),
        }
    }

    fn open(&mut self, choice: &Choice, record: Option<SandboxRecord>) -> Result<Value, Refusal> {
        let designs = Catalogue::builtin();
        let (scenario, seed) = choice.read(&designs)?;
        let case = choice.case(&scenario, &designs);
        let mut sandbox = Sandbox::new(case, designs.names(), seed)?;
        if let Some(record) = record {
            sandbox.restore(record)?;
        }
        self.sandbox = Some(sandbox);
        let variants = Vec::from_iter(scenario.variants.iter().map(|one| &one.variant));
        Ok(json!({ "variants": variants, "variant": case.variant.variant }))
    }
}

impl Choice {
    /// The scenario, and the seed to run.
    fn read(&self, designs: &Catalogue) -> Result<(Scenario, u64), Refusal> {
        let mut scenario = wrack_scenario::read(&self.path, &self.text, &designs.names())
            .map_err(|mistakes| mistakes.render(false))?;
        if scenario.subject.is_some() {
            return Err(wrack_play::ONLY_DESIGNS.into());
        }
        let asked = (!self.seed.is_empty()).then(|| self.seed.parse::<Seed>()).transpose();
        let asked = asked.map_err(|why| format!("The seed is not valid: {why}"))?;
        let seed = scenario.start_with(asked.as_ref());
        Ok((scenario, seed))
    }

    fn case<'a>(&self, scenario: &'a Scenario, designs: &'a Catalogue) -> Case<'a> {
        let named = scenario.variants.iter().find(|one| one.variant == self.variant);
        let variant = named.unwrap_or(&scenario.variants[0]);
        Case { scenario, design: designs.of(scenario), variant }
    }
}
