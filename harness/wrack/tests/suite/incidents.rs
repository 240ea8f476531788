//! Public incidents, each with its published remedy.

wrack_cases::tests!("incidents.cases");
