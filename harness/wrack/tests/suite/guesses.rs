//! What a file leaves open never decides an SLO or a promise: the tail of a latency, and the latency that counts as recovered.

wrack_cases::tests!("guesses.cases");
