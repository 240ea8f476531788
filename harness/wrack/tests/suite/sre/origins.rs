//! What Wrack says about the origin of an imported SLO. These scenarios state the sections that an import writes.

wrack_cases::tests!("origins.cases");
