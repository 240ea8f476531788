//! What the user states about a file, so that Wrack does not have to guess it.

use super::clock::UNITS;
use super::fields::{Field, Meaning};

/// The meanings of fields and the unit of times: the options `--field` and `--time-unit`.
///
/// ```
/// use wrack_importers::{Layout, Reading, Recorded};
///
/// let text = "client,op,data,start,end\n0,write,7,1,2\n";
/// let reading = Reading { model: "register", ..Reading::default() };
/// let layout = Layout::default().field("value=data").unwrap().time_unit("ms").unwrap();
/// let recorded = Recorded::of_file_as("ops.csv", text.as_bytes(), &reading, &layout).unwrap();
/// let write = &recorded.imported(&reading).unwrap().history.operations[0];
/// assert_eq!((write.argument.as_integer(), write.complete.ns), (Some(7), 2_000_000));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    pub(crate) fields: Vec<(Field, String)>,
    ignored: Vec<String>,
    pub(crate) unit_ns: Option<u64>,
}

impl Layout {
    /// Gives a field its meaning, `value=data`, or says that it has none: `ignore=note`. The name of
    /// a field inside of an object is a path: `timing.start`.
    ///
    /// Errors: unknown meaning; the name has a meaning already.
    pub fn field(mut self, text: &str) -> Result<Self, String> {
        let wrong = || {
            let meanings = Field::all().map(Field::name).collect::<Vec<_>>().join(", ");
            format!(
                "--field {text}: write MEANING=NAME, such as value=data; MEANING is one of \
                 {meanings} and ignore"
            )
        };
        let (meaning, name) = text.split_once('=').ok_or_else(wrong)?;
        let name = name.trim().to_owned();
        if self.ignores(&name) || self.meaning(&name).is_some() {
            return Err(format!("--field names \"{name}\" twice: give it one meaning"));
        }
        match meaning {
            "ignore" => self.ignored.push(name),
            _ => self.fields.push((Meaning::of(meaning).ok_or_else(wrong)?.field, name)),
        }
        Ok(self)
    }

    /// Sets the unit of all times that are numbers.
    ///
    /// Errors: the unit is not `s`, `ms`, `us` or `ns`.
    pub fn time_unit(self, unit: &str) -> Result<Self, String> {
        match UNITS.iter().find(|(symbol, ..)| *symbol == unit) {
            Some((.., ns)) => Ok(Self { unit_ns: Some(*ns), ..self }),
            None => Err(format!("unknown unit of times \"{unit}\": use s, ms, us or ns")),
        }
    }

    /// The meaning that was given to this name.
    pub(crate) fn meaning(&self, name: &str) -> Option<Meaning> {
        let found = self.fields.iter().find(|(_, known)| known.eq_ignore_ascii_case(name));
        found.map(|(field, _)| Meaning::given(*field, name))
    }

    pub(crate) fn ignores(&self, name: &str) -> bool {
        self.ignored.iter().any(|known| known.eq_ignore_ascii_case(name))
    }

    /// Whether a field inside of the object with this name was given a meaning.
    pub(crate) fn opens(&self, name: &str) -> bool {
        self.fields
            .iter()
            .filter_map(|(_, path)| path.split_at_checked(name.len()))
            .any(|(start, rest)| start.eq_ignore_ascii_case(name) && rest.starts_with('.'))
    }

    /// Whether any field was given a meaning or is ignored.
    pub(crate) fn names_fields(&self) -> bool {
        !self.fields.is_empty() || !self.ignored.is_empty()
    }
}
