//! Defines the built-in guarantees without checking them: their names, the evidence that they need, and the wording of
//! their anomalies. [`sequential`] has the models, such as a register or a queue, that define which results are legal.
//!
//! The scenario reader and the reports depend on this crate instead of `wrack-checkers`, so that editing a checker does not
//! rebuild them.

mod code;
pub mod explanation;
pub mod extent;
pub mod phrase;
pub mod profile;
mod profiles;
pub mod sequential;

pub use code::Code;
use profile::Profile;
pub use profiles::PROFILES;

/// The code of the guarantee `no-unexpected-exits`.
pub const EXIT: &str = "EXIT";
/// The code of the guarantee of watches.
pub const WATCH: &str = "WATCH";

/// The number in `examined` of the operations that ended ok and are lost; absent if there are none.
/// The anomalies name only some of them.
pub const LOST_WRITES: &str = "lost writes";
/// The number in `examined` of the anomalies that a checker found beyond those it lists; absent if there are none.
pub const UNLISTED_ANOMALIES: &str = "unlisted anomalies";
/// The number in `examined` of all violations, listed or not; absent if there are none. Read it with [`extent::violations`].
pub const VIOLATIONS: &str = "violations";
/// The number in `examined` of the violations that are an [excess](explanation::is_excess); absent if there are none.
pub const EXCESSES: &str = "excesses";
/// The number in `examined` of the acknowledged writes whose loss a run could not have shown; absent if there are none.
pub const UNVERIFIED_WRITES: &str = "unverified writes";

/// The profile of the built-in guarantee with this code.
pub fn built_in(code: &str) -> Option<&'static Profile> {
    let index = PROFILES.binary_search_by_key(&code, |profile| profile.code).ok()?;
    Some(&PROFILES[index])
}

/// The profile of any guarantee. A user-defined guarantee gets the defaults, and an empty name.
pub fn profile(code: &str) -> &'static Profile {
    built_in(code).unwrap_or(&Profile::USUAL)
}

/// The names and synonyms of all guarantees, each with its code.
pub fn names() -> impl Iterator<Item = (&'static str, &'static str)> {
    PROFILES.iter().flat_map(|profile| {
        let names = std::iter::once(&profile.name).chain(profile.synonyms);
        names.map(|name| (*name, profile.code))
    })
}

/// The code of the guarantee with this name or synonym. Any other text is returned unchanged.
pub fn code_of(name: &str) -> &str {
    names().find(|(other, _)| *other == name).map_or(name, |(_, code)| code)
}

/// Whether a guarantee judges registers whose reads return lists of concurrent values.
pub fn judges_siblings(code: &str) -> bool {
    matches!(
        Code::of(code),
        Code::Conv
            | Code::Delta
            | Code::Lost
            | Code::Mr
            | Code::Mw
            | Code::Phantom
            | Code::Ryw
            | Code::Stale
            | Code::Wfr
    )
}

/// Whether the checkers know what a model's operations mean.
pub fn knows_model(model: &str) -> bool {
    crate::sequential::ALL.iter().any(|info| info.name == model)
}

/// Whether a model's operations are transactions, which are checked against isolation levels.
pub fn is_transactional(model: &str) -> bool {
    matches!(model, "list-append" | "rw-register")
}
