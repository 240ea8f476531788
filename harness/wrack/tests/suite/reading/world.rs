//! Histories with a known verdict: the operations of a correct store, and an ending that is right or
//! wrong.

/// A seeded source of choices (SplitMix64).
pub struct Dice(pub u64);

impl Dice {
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end
    }

    pub fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    Read,
    Write,
    Add,
}

#[derive(Clone, Debug)]
pub struct Operation {
    pub client: u64,
    pub function: Function,
    pub key: usize,
    pub argument: Option<u64>,
    pub result: Option<u64>,
    pub timed_out: bool,
    pub call_us: u64,
    pub return_us: u64,
}

pub struct World {
    pub model: &'static str,
    pub guarantee: Option<&'static str>,
    pub operations: Vec<Operation>,
    pub is_valid: bool,
}

pub const SECOND_US: u64 = 1_000_000;

impl World {
    pub fn draw(dice: &mut Dice) -> Self {
        let (model, guarantee) = dice.pick(&[
            ("register", None),
            ("kv", None),
            ("counter", None),
            ("register", Some("DELTA:bound=5s")),
        ]);
        let change = if model == "counter" { Function::Add } else { Function::Write };
        let mut world = Self { model, guarantee, operations: Vec::new(), is_valid: dice.one_in(2) };
        let state = world.begin(dice, change);
        world.end(dice, change, state);
        world
    }

    /// Adds concurrent operations of three clients, and returns the value of the first key.
    fn begin(&mut self, dice: &mut Dice, change: Function) -> Option<u64> {
        let (mut free_us, mut effects) = ([dice.below(90); 3], Vec::new());
        for nth in 0..dice.below(12) {
            let (client, function) = (dice.below(3), dice.pick(&[Function::Read, change]));
            let call_us = free_us[client as usize];
            let duration_us = 1_000 + dice.below(30_000);
            let return_us = call_us + duration_us;
            free_us[client as usize] = return_us + 1_000 + dice.below(20_000);
            let argument = match function {
                Function::Read => None,
                Function::Write => Some(nth + 1),
                Function::Add => Some(1),
            };
            let (key, timed_out) = (dice.below(2) as usize, dice.one_in(6));
            // An addition that is still pending could explain a wrong sum at the end.
            if !timed_out || function == Function::Add || dice.one_in(2) {
                effects.push((call_us + dice.below(duration_us), nth as usize));
            }
            let result = None;
            let operation = Operation {
                client,
                function,
                key,
                argument,
                result,
                timed_out,
                call_us,
                return_us,
            };
            self.operations.push(operation);
        }
        effects.sort_unstable();
        let mut state = [(change == Function::Add).then_some(0); 2];
        for (_, at) in effects {
            let Operation { function, key, argument, result, timed_out, .. } =
                &mut self.operations[at];
            match function {
                Function::Read => {}
                Function::Write => state[*key] = *argument,
                Function::Add => state[*key] = state[*key].map(|sum| sum + 1),
            }
            *result = state[*key].filter(|_| *function != Function::Write && !*timed_out);
        }
        state[0]
    }

    /// Adds operations that follow each other from a whole second on, and decide the verdict.
    fn end(&mut self, dice: &mut Dice, change: Function, state: Option<u64>) {
        let (right, sum) = (self.is_valid, state.unwrap_or(0));
        let steps = match (change, self.guarantee) {
            (Function::Add, _) => {
                let second = if right { sum + 2 } else { sum + 1 };
                [(change, Some(1), Some(sum + 1)), (change, Some(1), Some(second))].to_vec()
            }
            (_, bound) => {
                let stale = if bound.is_some() { Some(20) } else { dice.pick(&[Some(20), None]) };
                let found = if right && bound.is_none() { Some(21) } else { stale };
                [(change, Some(20), None), (change, Some(21), None), (Function::Read, None, found)]
                    .to_vec()
            }
        };
        let mut call_us = SECOND_US;
        for (client, (function, argument, result)) in (0..).zip(steps) {
            let is_late = function == Function::Read && self.guarantee.is_some() && !right;
            call_us +=
                if is_late { 40 * SECOND_US } else { dice.pick(&[SECOND_US / 2, SECOND_US]) };
            let (key, timed_out, return_us) = (0, false, call_us + 2_000 + dice.below(9_000));
            let operation = Operation {
                client,
                function,
                key,
                argument,
                result,
                timed_out,
                call_us,
                return_us,
            };
            self.operations.push(operation);
        }
    }
}
