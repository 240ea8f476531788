//! Where the supervisor saves work, programs see what they would see without that.

wrack_cases::tests!("shortcuts.cases");
