//! The schema of `[[slo]]`.

use serde_json::{Value, json};
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::metric;
use wrack_history::run::Pooled;

use crate::schema::forms;
use crate::schema::sections::Builder;
use crate::sections;
use crate::slo::{BUDGET_SPENT, BY_DEADLINE, PERIODS, THROUGHPUT, TIME_TO_ALERT, selection};

impl Builder<'_> {
    pub(super) fn objective(&mut self, info: &MetricInfo) -> Value {
        let bound = match info.kind {
            _ if info.name == THROUGHPUT => self.form::<forms::Rate>(),
            ParameterKind::PerMillion => self.form::<forms::Share>(),
            ParameterKind::Integer { .. } => json!({ "type": "integer", "minimum": 0 }),
            _ => self.form::<forms::Duration>(),
        };
        let key = if info.higher_is_better { "at_least" } else { "at_most" };
        let quantile = self.form::<forms::Quantile>();
        let mut object = self.object(&[]).named("metric", info.name, info.doc);
        if let Some(code) = metric::code(info.name) {
            object = object.optional("metric", json!({ "enum": [info.name, code] }));
        }
        object = object.required(key, bound);
        if info.kind == ParameterKind::Duration && sections::slo::has_quantile(info.name) {
            object = object.optional("quantile", quantile);
        }
        if info.name == BY_DEADLINE {
            let deadline = self.form::<forms::Duration>();
            object = object.required("deadline", deadline);
        }
        if info.name == "availability" {
            let (slice, share) = (self.form::<forms::Duration>(), self.form::<forms::Share>());
            object = object.optional("slice", slice).optional("good_slice", share);
        }
        if sections::slo::has_period(info.name) {
            object = object.optional("period", json!({ "enum": PERIODS }));
        }
        if matches!(info.name, BUDGET_SPENT | TIME_TO_ALERT) {
            object = object.optional("objective", self.form::<forms::Share>());
        }
        if info.name != Pooled::METRIC {
            object = object.optional("share", self.form::<forms::Share>());
        }
        for key in selection::keys_of(info.name) {
            let value = match *key {
                "clients" => {
                    json!({ "type": "array", "items": { "type": "string" }, "minItems": 1 })
                }
                "window" => self.form::<forms::Duration>(),
                "during" => json!({ "type": "string", "examples": ["faults", "10s..20s"] }),
                "after" => json!({ "type": "string", "examples": ["faults", "partition"] }),
                _ => json!({ "type": "string" }),
            };
            object = object.optional(key, value);
        }
        let texts = json!({ "type": "array", "items": { "type": "string" } });
        let imported = json!({
            "type": "object",
            "properties": {
                "name": { "type": "string" },
                "selectors": texts,
                "region_selectors": texts,
                "unsupported_selectors": texts,
                "success_selectors": texts,
            },
            "required": ["name"],
            "additionalProperties": false,
        });
        object.optional("imported", imported).build()
    }
}
