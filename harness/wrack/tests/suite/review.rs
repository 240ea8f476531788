//! `wrack review`, and the gate on its findings.

wrack_cases::tests!("review.cases");
