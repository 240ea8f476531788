//! Seeds of runs: `17`, or `17@12.4s:903` for a run that branches.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::duration;

/// Seeds are below this number, so that every JSON reader can represent them.
pub const SEED_END: u64 = 1 << 53;

/// The seed of a run, and where the run branches.
///
/// `17@12.4s:903` is the run of seed 17 up to 12.4 s. From then on, seed 903 determines all random
/// draws, and a swarm draws new faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "Written")]
pub struct Seed {
    /// The seed from the beginning.
    pub first: u64,
    /// The branches, in order of time.
    pub branches: Vec<Branch>,
}

/// A moment from which another seed determines a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Branch {
    /// Virtual time.
    pub at_ns: u64,
    /// The seed from then on.
    pub seed: u64,
}

impl Seed {
    /// The name of its folder, in which some systems allow no colon: `17@12.4s-903`.
    pub fn file_name(&self) -> String {
        self.to_string().replace(':', "-")
    }
}

impl From<u64> for Seed {
    fn from(first: u64) -> Self {
        Self { first, branches: Vec::new() }
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.first)?;
        self.branches
            .iter()
            .try_for_each(|branch| write!(f, "@{}:{}", duration::format(branch.at_ns), branch.seed))
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut parts = text.split('@');
        let first = number(parts.next().unwrap_or_default())?;
        let branch = |part: &str| {
            let form = "a branch is a time and a seed, such as 17@12.4s:903";
            let (at, seed) = part.split_once(':').ok_or(form)?;
            Ok::<_, String>(Branch { at_ns: duration::parse(at)?, seed: number(seed)? })
        };
        let branches = parts.map(branch).collect::<Result<Vec<_>, _>>()?;
        match branches.is_sorted_by(|one, next| one.at_ns < next.at_ns) {
            true => Ok(Self { first, branches }),
            false => Err("the branches of a seed are in order of time".into()),
        }
    }
}

fn number(text: &str) -> Result<u64, String> {
    let seed = text.parse::<u64>().map_err(|error| error.to_string())?;
    if seed < SEED_END { Ok(seed) } else { Err("a seed is below 2^53".into()) }
}

/// A seed in JSON: a number if it has no branches.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Written {
    Number(u64),
    Text(String),
}

impl From<Seed> for Written {
    fn from(seed: Seed) -> Self {
        if seed.branches.is_empty() {
            Self::Number(seed.first)
        } else {
            Self::Text(seed.to_string())
        }
    }
}

impl TryFrom<Written> for Seed {
    type Error = String;

    fn try_from(written: Written) -> Result<Self, String> {
        match written {
            Written::Number(first) => Ok(first.into()),
            Written::Text(text) => text.parse(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Seed;

    #[test]
    fn a_seed_is_read_as_it_is_written() {
        for text in ["17", "17@12.4s:903", "0@5ms:1@1.000000001s:2"] {
            let seed: Seed = text.parse().unwrap();
            assert_eq!(seed.to_string(), text);
            let json = serde_json::to_string(&seed).unwrap();
            assert_eq!(serde_json::from_str::<Seed>(&json).unwrap(), seed);
        }
        assert_eq!(serde_json::to_string(&Seed::from(17)).unwrap(), "17");
    }

    #[test]
    fn a_wrong_seed_is_refused() {
        for text in ["", "x", "9007199254740992", "17@12.4s", "17@12:9", "1@2s:3@1s:4", "1@2s:-1"] {
            assert!(text.parse::<Seed>().is_err(), "{text}");
        }
    }
}
