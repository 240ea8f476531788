//! No verdict rests on a restore: `docs/concepts/virtual-time.md`.

wrack_cases::tests!("restores.cases");
