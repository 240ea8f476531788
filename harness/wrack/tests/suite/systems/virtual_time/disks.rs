//! What the faults of disks meet, and what a run says about the rest.

wrack_cases::tests!("disks.cases");
