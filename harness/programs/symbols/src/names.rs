//! From the symbols of compilers to the names that people wrote.

use cpp_demangle::{DemangleOptions, Symbol};

/// Without parameters and hashes, and without what marks a copy that the compiler made, such as
/// `.cold` or `.isra.0`.
pub fn readable(symbol: &[u8]) -> String {
    let symbol = printable(symbol);
    if let Ok(rust) = rustc_demangle::try_demangle(&symbol) {
        return printable(format!("{rust:#}").as_bytes());
    }
    let plain = symbol.split(['.', '@']).next().filter(|it| !it.is_empty()).unwrap_or(&symbol);
    let options = DemangleOptions::new().no_params().no_return_type();
    let parsed = plain.starts_with("_Z").then(|| Symbol::new(plain).ok()).flatten();
    parsed.and_then(|it| it.demangle_with_options(&options).ok()).unwrap_or_else(|| plain.into())
}

/// Go escapes the dots in the last part of the path of a package.
pub(crate) fn readable_in_go(symbol: &[u8]) -> String {
    let name = printable(symbol);
    if name.contains('%') { name.replace("%2e", ".") } else { name }
}

/// Text that cannot move the cursor of a terminal or end a line.
pub fn printable(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    if text.contains(char::is_control) {
        text.replace(char::is_control, "\u{fffd}")
    } else {
        text.into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::readable;

    #[test]
    fn names_are_those_of_the_source() {
        for (symbol, expected) in [
            ("flush_log", "flush_log"),
            ("flush_log.isra.0.cold", "flush_log"),
            ("write@@GLIBC_2.2.5", "write"),
            ("_ZN5store3Log4syncEi", "store::Log::sync"),
            ("_ZN5store3Log4syncEi.part.0", "store::Log::sync"),
            ("_ZN5store3Log4sync17h0123456789abcdefE.llvm.17", "store::Log::sync"),
            ("_RNvCskwGfYPst2Cb_5store4sync", "store::sync"),
            ("f", "f"),
            ("a\x1b[2Jb\n", "a\u{fffd}[2Jb\u{fffd}"),
        ] {
            assert_eq!(readable(symbol.as_bytes()), expected);
        }
    }
}
