//! The number of processors that programs see in virtual time.

use crate::Scenario;
use crate::form::Form;

/// The smallest number with which runtimes start parallel workers. Each further thread makes a run more expensive.
const DEFAULT: u32 = 2;
/// The affinity mask has one word.
const MAX: i64 = 64;

pub(crate) const FORM: Form = Form::Whole(1, MAX);

impl Scenario {
    /// The number of processors that each host of its system has in virtual time.
    pub fn processors(&self) -> u32 {
        let stated = self.system().and_then(|system| system.processors);
        stated.or(self.regression.processors).unwrap_or(DEFAULT)
    }
}
