//! Causes that quote what members sent, and the hints of a sweep about its cost.

wrack_cases::tests!("wire.cases");
