//! Values in EDN, the notation of Clojure.
//!
//! Keywords, symbols and characters become texts, keywords without their colon. Vectors and lists
//! become lists, sets become sorted lists, and maps become lists of pairs that are sorted by key.
//! Tags are ignored, and their values are read. Numbers that [`Value`] cannot represent (fractions,
//! integers of more than 64 bits) are refused, unless the value is skipped.
//!
//! The reader is our own because it must read a million operations in three seconds. The crate
//! clojure-reader needs that time for building its maps alone. The tests compare this reader
//! with clojure-reader.
//! Source: <https://github.com/edn-format/edn>.

mod tokens;

use smol_str::SmolStr;
pub use tokens::{Bracket, Token};
use wrack_history::value::Value;

use super::Stop;
use super::forms::Form;

/// Reads the text of one operation or of one value.
///
/// Bounds: a value has at most [`DEPTH_MAX`] nested brackets. Skipped values can be deeper.
pub struct Reader<'f> {
    form: Form<'f>,
    bytes: &'f [u8],
    at: usize,
    /// Elements of the open lists.
    elements: Vec<Value>,
    /// Number of open brackets.
    depth: usize,
    /// Whether a value is being skipped. Its texts and characters are not checked.
    skipping: bool,
}

/// Largest number of nested brackets in a value.
pub const DEPTH_MAX: usize = 128;

impl<'f> Reader<'f> {
    pub fn new(form: Form<'f>) -> Self {
        Self {
            form,
            bytes: form.text.as_bytes(),
            at: 0,
            elements: Vec::new(),
            depth: 0,
            skipping: false,
        }
    }

    /// Reads a map. For each key, it calls `each` with the position of the key and the key, and
    /// `each` must read or skip the value.
    pub fn map(
        &mut self,
        mut each: impl FnMut(&mut Self, usize, Token<'f>) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        let start = self.at;
        if self.is_done() || self.required_token()? != Token::Open(Bracket::Map) {
            return Err(self.wrong(start, "expected a map in curly brackets"));
        }
        loop {
            let at = self.next_word();
            match self.required_token()? {
                Token::Close(b'}') => return Ok(()),
                Token::Close(other) => return Err(self.mismatch(at, other, b'}')),
                Token::Discard => self.skip()?,
                Token::Tag => {}
                key @ (Token::Keyword(_) | Token::Symbol(_) | Token::Text(_)) => {
                    each(self, at, key)?;
                }
                // Operations have no keys of this form, so key and value are skipped.
                Token::Open(_) => {
                    self.at = at;
                    self.skip()?;
                    self.skip()?;
                }
                Token::Character(_) | Token::Number(_) => self.skip()?,
            }
        }
    }

    /// Whether only white space and comments are left.
    pub fn is_done(&mut self) -> bool {
        self.next_word() == self.bytes.len()
    }

    pub fn value(&mut self) -> Result<Value, Stop> {
        loop {
            let at = self.next_word();
            return match self.required_token()? {
                Token::Open(bracket) => self.collection(bracket),
                Token::Close(byte) => Err(self.missing_before(at, byte)),
                Token::Keyword(name) => Ok(Value::Text(name.into())),
                Token::Symbol("nil") => Ok(Value::Nil),
                Token::Symbol("true") => Ok(Value::Bool(true)),
                Token::Symbol("false") => Ok(Value::Bool(false)),
                Token::Symbol(name) => Ok(Value::Text(name.into())),
                Token::Text(text) => Ok(Value::Text(text.into())),
                Token::Character(character) => Ok(Value::Text(SmolStr::from_iter([character]))),
                Token::Number(text) => whole(text).map(Value::Integer).ok_or_else(|| {
                    self.wrong(at, format!("{text} does not fit into an integer of 64 bits"))
                        .suggest("write it as a string")
                }),
                Token::Tag => continue,
                Token::Discard => {
                    self.skip()?;
                    continue;
                }
            };
        }
    }

    /// The next value, or the reason why [`Value`] cannot represent it. In that case, the value is
    /// skipped.
    ///
    /// Errors: the end of the value cannot be found.
    pub(crate) fn value_or_reason(&mut self) -> Result<Result<Value, Stop>, Stop> {
        let (at, elements, depth) = (self.at, self.elements.len(), self.depth);
        let value = self.value();
        if value.is_err() {
            self.elements.truncate(elements);
            (self.at, self.depth) = (at, depth);
            self.skip()?;
        }
        Ok(value)
    }

    fn collection(&mut self, bracket: Bracket) -> Result<Value, Stop> {
        let start = self.elements.len();
        if self.depth == DEPTH_MAX {
            let reason = format!("more than {DEPTH_MAX} brackets are open here");
            return Err(self.wrong(self.at - 1, reason));
        }
        self.depth += 1;
        loop {
            let at = self.next_word();
            match self.bytes.get(at) {
                Some(byte @ (b']' | b')' | b'}')) if *byte == bracket.close() => {
                    self.at += 1;
                    break;
                }
                Some(b'#') if self.bytes.get(at + 1) == Some(&b'_') => {
                    self.at += 2;
                    self.skip()?;
                }
                Some(byte @ (b']' | b')' | b'}')) => {
                    return Err(self.mismatch(at, *byte, bracket.close()));
                }
                _ => {
                    let value = self.value()?;
                    self.elements.push(value);
                }
            }
        }
        self.depth -= 1;
        let elements = self.elements.drain(start..);
        match bracket {
            Bracket::List(_) => Ok(Value::List(elements.collect())),
            Bracket::Set => {
                let mut elements = elements.collect::<Vec<_>>();
                elements.sort_unstable();
                Ok(Value::list(elements))
            }
            Bracket::Map => {
                let elements = elements.collect::<Vec<_>>();
                let at = self.at - 1;
                pairs(elements)
                    .ok_or_else(|| self.wrong(at, "the last key of this map has no value"))
            }
        }
    }

    /// Skips the next value of any type.
    pub fn skip(&mut self) -> Result<(), Stop> {
        self.skipping = true;
        let skipped = self.skip_value();
        self.skipping = false;
        skipped
    }

    fn skip_value(&mut self) -> Result<(), Stop> {
        let (mut depth, mut values) = (0_usize, 1_usize);
        while values > 0 {
            let at = self.next_word();
            match self.required_token()? {
                Token::Open(_) => depth += 1,
                Token::Close(byte) if depth == 0 => return Err(self.missing_before(at, byte)),
                Token::Close(_) => depth -= 1,
                Token::Tag => continue,
                Token::Discard => {
                    // Inside of a skipped bracket, a discarded value needs no special treatment.
                    values += usize::from(depth == 0);
                    continue;
                }
                _ => {}
            }
            values -= usize::from(depth == 0);
        }
        Ok(())
    }

    /// Skips the next value and returns its text.
    pub fn skipped(&mut self) -> Result<&'f str, Stop> {
        let start = self.next_word();
        if self.plain_token().is_none() {
            self.skip()?;
        }
        Ok(&self.form.text[start..self.at])
    }

    /// An error at byte `at`.
    pub fn wrong(&self, at: usize, reason: impl Into<String>) -> Stop {
        self.form.wrong(at, reason)
    }

    fn missing_before(&self, at: usize, close: u8) -> Stop {
        self.wrong(at, format!("a value is missing before this `{}`", char::from(close)))
    }

    fn mismatch(&self, at: usize, found: u8, expected: u8) -> Stop {
        let (found, expected) = (char::from(found), char::from(expected));
        self.wrong(at, format!("expected `{expected}`, not `{found}`"))
    }
}

/// Converts alternating keys and values to a list of pairs, sorted by key; `None` if the last value
/// is missing.
pub fn pairs(elements: Vec<Value>) -> Option<Value> {
    if !elements.len().is_multiple_of(2) {
        return None;
    }
    let mut elements = elements.into_iter();
    let mut pairs = Vec::with_capacity(elements.len() / 2);
    while let (Some(key), Some(value)) = (elements.next(), elements.next()) {
        pairs.push(Value::pair(key, value));
    }
    pairs.sort_unstable();
    Some(Value::list(pairs))
}

/// Parses an integer, with or without Clojure's suffix `N`.
pub fn integer(text: &str) -> Option<i64> {
    text.strip_suffix('N').unwrap_or(text).parse().ok()
}

/// Parses an integer, also if it is written as a floating-point number without a fraction: `1.0`,
/// `1e3`.
pub fn whole(text: &str) -> Option<i64> {
    /// Above this, a 64-bit floating-point number cannot represent every integer.
    const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
    let fraction = || text.trim_end_matches('M').parse::<f64>().ok();
    let is_number = || text.bytes().all(|b| b.is_ascii_digit() || b"+-.eEM".contains(&b));
    integer(text).or_else(|| {
        let fraction = fraction().filter(|_| is_number())?;
        (fraction.fract() == 0.0 && fraction.abs() <= EXACT_MAX).then_some(fraction as i64)
    })
}

#[cfg(test)]
mod tests {
    use clojure_reader::edn::Edn;
    use proptest::prelude::*;

    use super::super::source::Place;
    use super::*;

    fn read(text: &str) -> Result<Value, String> {
        let mut reader = Reader::new(Form { place: Place::START, text });
        let value = reader.value().map_err(|stop| stop.in_file("f").to_string())?;
        assert!(reader.is_done(), "{text}");
        Ok(value)
    }

    fn skip(text: &str) -> bool {
        let mut reader = Reader::new(Form { place: Place::START, text });
        reader.skip().is_ok() && reader.is_done()
    }

    /// Converts a value of clojure-reader; `None` if [`Value`] cannot represent it.
    fn of_twin(edn: &Edn<'_>) -> Option<Value> {
        Some(match edn {
            Edn::Vector(list) | Edn::List(list) => {
                Value::list(list.iter().map(of_twin).collect::<Option<Vec<_>>>()?)
            }
            Edn::Set(set) => {
                let mut elements = set.iter().map(of_twin).collect::<Option<Vec<_>>>()?;
                elements.sort();
                Value::list(elements)
            }
            Edn::Map(map) => {
                let mut pairs = Vec::new();
                for (key, value) in map {
                    pairs.push(Value::pair(of_twin(key)?, of_twin(value)?));
                }
                pairs.sort();
                Value::list(pairs)
            }
            Edn::Key(text) | Edn::Symbol(text) | Edn::Str(text) => Value::from(text.as_ref()),
            Edn::Int(integer) => (*integer).into(),
            Edn::Tagged(_, value) => of_twin(value)?,
            Edn::Char(character) => Value::Text(SmolStr::from_iter([*character])),
            Edn::Bool(truth) => (*truth).into(),
            Edn::Nil => Value::Nil,
            _ => return None,
        })
    }

    fn arbitrary_edn() -> impl Strategy<Value = String> {
        let leaf = prop_oneof![
            Just("nil".to_owned()),
            any::<bool>().prop_map(|truth| truth.to_string()),
            any::<i64>().prop_map(|integer| integer.to_string()),
            "[a-z][a-z0-9*+!_?-]{0,8}",
            ":[a-z][a-z/.-]{0,6}[a-z]",
            r#""([ -!#-\[\]-~é]|\\[nrt"\\]){0,9}""#,
            r"\\[a-zA-Z0-9]",
            Just(r"\newline".to_owned()),
        ];
        let blank = prop_oneof![Just(" "), Just(", "), Just("\n"), Just(" ;c)\n")];
        leaf.prop_recursive(5, 60, 6, move |inner| {
            let list = proptest::collection::vec((inner.clone(), blank.clone()), 0..6);
            let joined = list.prop_map(|list| {
                list.into_iter().map(|(value, blank)| value + blank).collect::<String>()
            });
            let pairs = proptest::collection::btree_map("[a-z]{1,3}", inner.clone(), 0..4);
            let pairs = pairs.prop_map(|pairs| {
                pairs.into_iter().map(|(key, value)| format!(":{key} {value} ")).collect::<String>()
            });
            prop_oneof![
                joined.clone().prop_map(|list| format!("[{list}]")),
                joined.clone().prop_map(|list| format!("({list})")),
                pairs.prop_map(|pairs| format!("{{{pairs}}}")),
                inner.clone().prop_map(|value| format!("#{{{value}}}")),
                inner.clone().prop_map(|value| format!("#some.tag {value}")),
                (inner.clone(), inner).prop_map(|(one, two)| format!("[#_ {one} {two}]")),
            ]
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]
        #[test]
        fn a_value_is_what_clojure_reader_reads(text in arbitrary_edn()) {
            let twin = clojure_reader::edn::read_string(&text).expect("the twin reads EDN");
            prop_assert_eq!(read(&text).ok(), of_twin(&twin), "{}", text);
            prop_assert!(skip(&text), "{}", text);
        }

        #[test]
        fn any_text_is_read_or_refused(text in r#"[\[\](){}#_:a0 "\\;,^-]{0,40}"#) {
            let form = Form { place: Place::START, text: &text };
            let _ = Reader::new(form).value();
            let _ = Reader::new(form).skip();
            let _ = Reader::new(form).map(|reader, _, _| reader.skip());
        }
    }

    #[test]
    fn a_no_break_space_is_white_space() {
        assert_eq!(read("[1\u{a0}a \u{a0}2]"), read("[1 a 2]"));
    }

    #[test]
    fn other_types_become_a_text_or_a_list() {
        let check =
            |text: &str, expected: &str| assert_eq!(read(text).unwrap().to_string(), expected);
        check("[:r :x/y nil]", r#"["r", "x/y", nil]"#);
        check("{:b 2 :a #{3 1 2}}", r#"[["a", [1, 2, 3]], ["b", 2]]"#);
        check("#inst \"2026\"", r#""2026""#);
        check("[#_ #_ 1 2 3 ##NaN 7N -0 +4 1.0 2e3 3M]", "[3, \"##NaN\", 7, 0, 4, 1, 2000, 3]");
        check("[^{:a 1} 1 ^:b 2 #'c/d]", "[1, 2, \"#'c/d\"]");
        check(r#""\u00e9\n""#, "\"é\n\"");
        check(r"[\{ \u0041]", r#"["{", "A"]"#);
    }

    #[test]
    fn what_is_skipped_may_be_anything_that_clojure_prints() {
        for text in [
            r##"#"a\.b{2}""##,
            "#'jepsen.core/run!",
            "#:jepsen.db{:a 1, :b 2.5}",
            "1/2",
            r"\{",
            r"\nope",
            "##Inf",
            "1.5M",
            "#object[java.lang.Object 0x1 \"x\"]",
            "#<TimeoutException java.util.concurrent.TimeoutException: late>",
            "^{:line 1} [1]",
            "#error {:cause \"x\", :via [{:at [sun.nio.ch.Net connect0 \"Net.java\" -2]}]}",
        ] {
            assert!(skip(text), "{text}");
        }
    }

    #[test]
    fn a_mistake_is_refused_at_its_place() {
        let check = |text: &str, expected: &str| assert_eq!(read(text).unwrap_err(), expected);
        check(
            "[1\n 2.5]",
            "f:2:2: 2.5 does not fit into an integer of 64 bits: write it as a string",
        );
        check(
            "9223372036854775808",
            "f:1:1: 9223372036854775808 does not fit into an integer of 64 bits: write it as a string",
        );
        check("[1 }", "f:1:4: expected `]`, not `}`");
        check("{:a}", "f:1:4: the last key of this map has no value");
        check("[1 \"a", "f:1:4: this string has no closing quote");
        check("[#]", "f:1:3: a tag is missing after this `#`");
        check(r"\nope", r"f:1:1: unknown character \nope");
        check(r#""a\q""#, r#"f:1:3: unknown escape: write \t, \r, \n, \\, \" or \uXXXX"#);
        check("[1", "f:1:3: the text ends within a value");
    }

    #[test]
    fn the_depth_of_brackets_is_bounded_unless_the_value_is_skipped() {
        let deep = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert!(read(&deep(DEPTH_MAX)).is_ok());
        let error = read(&deep(100_000)).unwrap_err();
        assert_eq!(error, "f:1:129: more than 128 brackets are open here");
        assert!(skip(&deep(100_000)));
    }

    #[test]
    fn many_tags_and_discards_do_not_recurse() {
        let many = "#_ ".repeat(100_000) + &"1 ".repeat(100_001);
        assert_eq!(read(&many).unwrap(), Value::from(1));
        let many = "#a ".repeat(100_000) + "1";
        assert_eq!(read(&many).unwrap(), Value::from(1));
        let many = "#_ 0 ".repeat(100_000) + "1";
        assert_eq!(read(&many).unwrap(), Value::from(1));
    }
}
