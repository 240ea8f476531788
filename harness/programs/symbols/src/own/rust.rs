//! The own code of a program in Rust: all crates but the standard library and those from a registry
//! or from git. The paths in messages of panics and in tables of lines tell the latter.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use super::OwnCode;
use crate::{Function, Image};

const OF_RUST: &str = "__rustc addr2line adler adler2 alloc compiler_builtins core gimli hashbrown \
                       libc memchr miniz_oxide object panic_abort panic_unwind rustc_demangle std \
                       std_detect unwind";
/// Each is followed by a folder `NAME-VERSION`, after so many other folders.
const HOMES: [(&str, usize); 4] =
    [("/registry/src/", 1), ("/git/checkouts/", 0), ("/cargo/registry/", 0), ("/vendor/", 0)];
/// The most crates that the rule names.
const CRATES_MAX: usize = 6;

/// `None` for a file without Rust. In a program in C with parts in Rust, the functions in C count too.
pub fn own_code(image: &Image, all: &[Function]) -> Option<OwnCode> {
    let has = |part: &str| {
        let finder = memmem::Finder::new(part);
        image.symbols().iter().any(|function| finder.find(function.symbol).is_some())
    };
    has("4core9panicking").then_some(())?;
    let of_main = Vec::from_iter(all.iter().filter_map(|function| crate_of_main(function.symbol)));
    let sections = [".rodata", ".debug_line"].into_iter().filter_map(|name| image.section(name));
    let mut foreign: BTreeSet<_> = sections.flat_map(|it| dependencies(it.bytes)).collect();
    // `cargo install` builds a program in the folder of a registry.
    foreign.retain(|name| !of_main.iter().any(|main| name.starts_with(main)));
    foreign.extend(OF_RUST.split(' ').map(String::from));
    let counts_c =
        !(has("3std2rt19lang_start_internal") && all.iter().any(|it| it.symbol == b"main"));
    let (mut functions, mut own) = (Vec::new(), BTreeMap::<_, usize>::new());
    for function in all {
        let mut crates = crates(function.symbol).into_iter().flatten();
        let is_in_c = !is_in_rust(function.symbol) && !function.symbol.starts_with(b"rust_");
        if let Some(name) = crates.find(|name| !foreign.contains(*name)) {
            *own.entry(name).or_default() += 1;
            functions.push(*function);
        } else if counts_c && is_in_c {
            functions.push(*function);
        }
    }
    let mut own = Vec::from_iter(own);
    own.sort_by_key(|(_, count)| Reverse(*count));
    let names = Vec::from_iter(own.iter().take(CRATES_MAX).map(|(name, _)| *name)).join(", ");
    let others = if own.len() > CRATES_MAX { ", …" } else { "" };
    let of_c = if counts_c { ", and all functions in C" } else { "" };
    let rule =
        if own.is_empty() { String::new() } else { format!("the crates {names}{others}{of_c}") };
    Some(OwnCode { functions, rule })
}

/// Whether a function is of a crate outside of the standard library. `None` if it is not in Rust.
pub(crate) fn is_of_dependency(symbol: &[u8]) -> Option<bool> {
    let is_other = |name: &str| OF_RUST.split(' ').all(|it| it != name);
    is_in_rust(symbol).then(|| crates(symbol).into_iter().flatten().any(is_other))
}

fn dependencies(bytes: &[u8]) -> impl Iterator<Item = String> {
    HOMES.into_iter().flat_map(move |(home, skipped)| {
        memmem::find_iter(bytes, home).filter_map(move |at| {
            let rest = &bytes[at + home.len()..];
            let folder = rest[..rest.len().min(200)].split(|byte| *byte == b'/').nth(skipped)?;
            let folder = str::from_utf8(folder).ok()?;
            // A version has a dot, and the folder of a checkout ends with a hash.
            let name = folder.split('.').next()?.rsplit_once('-').map_or(folder, |(name, _)| name);
            Some(name.replace('-', "_"))
        })
    })
}

/// Whether a symbol has the mangling `v0`, or the old one, which ends with a hash.
fn is_in_rust(symbol: &[u8]) -> bool {
    let end = symbol.split(|byte| *byte == b'.').rfind(|part| part.len() >= 20).unwrap_or_default();
    let has_hash = end.last_chunk::<20>().is_some_and(|hash| hash.starts_with(b"17h"));
    symbol.starts_with(b"_R") || symbol.starts_with(b"_ZN") && has_hash
}

fn crate_of_main(symbol: &[u8]) -> Option<&str> {
    let name = crates(symbol)[0]?;
    let (_, rest) = str::from_utf8(symbol).ok()?.split_once(name)?;
    (rest == "4main" || rest.starts_with("4main17h")).then_some(name)
}

/// That of a function; for `<a::Type as b::Trait>::method`, those of the type and of the trait. To
/// demangle all symbols would take longer than a run. Source: the rustc book, "Symbol Mangling".
fn crates(symbol: &[u8]) -> [Option<&str>; 2] {
    let symbol = str::from_utf8(symbol).ok().filter(|_| is_in_rust(symbol)).unwrap_or_default();
    if let Some(path) = symbol.strip_prefix("_R") {
        return [root_in_v0(symbol, path), None];
    }
    let Some(first) = symbol.get("_ZN".len()..).and_then(counted) else { return [None; 2] };
    let Some(both) = first.strip_prefix("_$LT$") else { return [Some(first), None] };
    let (of_type, of_trait) = both.split_once("$u20$as$u20$").unwrap_or((both, ""));
    // Signs such as `&` and `<` stand between dollars.
    [of_type, of_trait].map(|path| path.split_once("..")?.0.rsplit('$').next())
}

/// The crate in which an item or its `impl` stands.
fn root_in_v0<'a>(symbol: &'a str, mut path: &'a str) -> Option<&'a str> {
    loop {
        let (tag, rest) = path.split_at_checked(1)?;
        let numbered =
            || if rest.starts_with('s') { Some(rest.split_once('_')?.1) } else { Some(rest) };
        path = match tag {
            "N" => rest.get(1..)?,
            "I" => rest,
            "Y" => return crate_of_trait(symbol),
            "M" | "X" => numbered()?,
            "C" => return counted(numbered()?),
            _ => return None,
        };
    }
}

/// A default method such as `<store::Log as std::io::Write>::write_all` stands in the crate of its trait. The trait follows a
/// type of any shape, so these few symbols are demangled.
fn crate_of_trait(symbol: &str) -> Option<&str> {
    let name = format!("{:#}", rustc_demangle::try_demangle(symbol).ok()?).replace("->", "");
    let is_outermost = |at: &usize| {
        let before = &name[..*at];
        before.matches('<').count() == before.matches('>').count() + 1
    };
    let at = name.match_indices(" as ").map(|(at, _)| at).find(is_outermost)?;
    let (wanted, _) = name[at + " as ".len()..].split_once("::")?;
    symbol.matches(wanted).next()
}

/// `store` of `5store3Log`.
fn counted(text: &str) -> Option<&str> {
    let (digits, rest) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?);
    rest.strip_prefix('_')
        .filter(|it| it.starts_with('_'))
        .unwrap_or(rest)
        .get(..digits.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::{crates, dependencies, is_in_rust};
    use crate::Image;

    #[test]
    fn a_function_belongs_to_the_crates_of_its_type_and_trait() {
        let of = |symbol: &str| {
            let symbol = symbol.replace('#', "17h0123456789abcdefE");
            Vec::from_iter(crates(symbol.as_bytes()).into_iter().flatten()).join(" ")
        };
        assert_eq!(of("_ZN4core3ptr31drop_in_place$LT$store..Log$GT$#.llvm.1"), "core");
        assert_eq!(
            of("_ZN59_$LT$$RF$mut$u20$store..Log$u20$as$u20$core..fmt..Debug$GT$3fmt#"),
            "store core"
        );
        assert_eq!(of("_ZN35_$LT$u8$u20$as$u20$store..Codec$GT$5write#"), "store");
        assert_eq!(
            of("_RNCNvXs1C_NtCskwGfYPst2Cb_5store3logNtB5_3LogNtCs1_4core5Debug3fmt0"),
            "store"
        );
        assert_eq!(of("_RNvYNtCs1_5store3LogNtNtCs2_3std2io5Write9write_allB4_"), "std");
        assert_eq!(of("_RNvYhNtCs1_5store5Codec6encodeB4_"), "store");
        assert_eq!([of("memcpy"), of("_ZN5store3Log4syncEi")], ["", ""]);
    }

    #[test]
    fn the_crates_of_this_program_are_in_its_demangled_names() {
        let Ok(image) = Image::open("/".as_ref(), &std::env::current_exe().unwrap()) else {
            return wrack_skip::skip("programs are not ELF here");
        };
        let all = Vec::from_iter(image.functions().into_iter().filter(|it| is_in_rust(it.symbol)));
        let paths = all.iter().map(|it| (it.name(), crates(it.symbol)[0]));
        let plain = Vec::from_iter(paths.filter(|(name, _)| !name.starts_with('<')));
        let wrong = plain.iter().find(|(name, first)| name.split("::").next() != *first);
        assert!(plain.len() > 1_000 && wrong.is_none(), "{wrong:?}");
    }

    #[test]
    fn paths_name_dependencies() {
        let text = b"/a/registry/src/index-1f/tokio-util-0.7.1-rc.2/src/lib.rs\0/a/git/checkouts/raft-9f/1/a.rs";
        assert_eq!(Vec::from_iter(dependencies(text)), ["tokio_util", "raft"]);
    }
}
