//! Tests in virtual time run once. In real time they may repeat a run without a verdict, and then say so.

use crate::program::Ran;

/// The value of `--time` for tests that are not about real time.
pub const PREFERRED: &str = if cfg!(target_arch = "x86_64") { "virtual" } else { "real" };

const UNKNOWN: i32 = 2;
const RETRIES: usize = 2;

/// Repeats a run in real time whose verdict is unknown, as it can be on a busy machine. The summary of `ci/test.sh` lists
/// each retry. The caller still checks the exit code.
pub fn retry_unknown(run: impl Fn() -> Ran) -> Ran {
    for _ in 0..RETRIES {
        let ran = run();
        if ran.code != UNKNOWN {
            return ran;
        }
        wrack_skip::retry(ran.out.lines().next().unwrap_or(&ran.err));
    }
    run()
}

/// Runs a command once, unless its `words` ask for real time and the expected exit `code` is that of a verdict.
pub fn retry_in_real_time(words: &[&str], code: i32, run: impl Fn() -> Ran) -> Ran {
    let is_real = words.windows(2).any(|pair| pair == ["--time", "real"]);
    if is_real && code != UNKNOWN { retry_unknown(run) } else { run() }
}
