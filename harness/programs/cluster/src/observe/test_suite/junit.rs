//! Reads the results of single tests from a JUnit report, or from a folder of reports.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

#[derive(Debug, Default, PartialEq)]
pub(super) struct Results {
    pub passed: u32,
    pub failed: Vec<FailedTest>,
    /// The names of the tests that did not run.
    pub skipped: Vec<String>,
    /// All tests, including skipped ones, in the order of the reports.
    pub tests: Vec<ReportedTest>,
    /// The number of elements `testsuite`.
    pub suites: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ReportedTest {
    pub name: String,
    pub duration_ns: Option<u64>,
    /// Why it failed; `None` unless it did.
    pub message: Option<String>,
    /// Whether it stands for the whole command, which may have run any number of tests.
    pub is_command: bool,
}

#[derive(Debug, PartialEq)]
pub(super) struct FailedTest {
    pub name: String,
    pub message: String,
    pub output: String,
}

/// An element `testcase`.
#[derive(Default)]
struct Case {
    name: String,
    duration_ns: Option<u64>,
    is_skipped: bool,
    /// Reports list a test that is expected to fail as skipped, although it ran.
    is_expected_to_fail: bool,
    /// The message of its first `failure` or `error`.
    message: Option<String>,
    /// The text inside these elements, and what the test printed.
    details: String,
    printed: String,
}

/// Reads a report, or all XML files below a folder, where Surefire and Gradle write one for each test class. `None` if
/// there is no report, or if any report is incomplete. The exit code of the command still counts then.
pub(super) fn read_all(path: &Path) -> Option<Results> {
    let reports = reports_at(path);
    let mut all = (!reports.is_empty()).then(Results::default)?;
    for report in reports {
        let results = read(&fs::read(report).ok()?)?;
        all.passed += results.passed;
        all.failed.extend(results.failed);
        all.skipped.extend(results.skipped);
        all.tests.extend(results.tests);
        all.suites += results.suites;
    }
    Some(all)
}

/// The file at this path, or the XML files below this folder.
pub(super) fn reports_at(path: &Path) -> Vec<PathBuf> {
    if path.is_file() { vec![path.to_owned()] } else { reports_below(path) }
}

fn reports_below(folder: &Path) -> Vec<PathBuf> {
    let mut reports = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            reports.extend(reports_below(&path));
        } else if path.extension().is_some_and(|extension| extension == "xml") {
            reports.push(path);
        }
    }
    reports.sort();
    reports
}

/// `None` if the report is incomplete or not well-formed.
fn read(xml: &[u8]) -> Option<Results> {
    let xml = String::from_utf8_lossy(xml);
    let mut reader = Reader::from_str(&xml);
    reader.config_mut().expand_empty_elements = true;
    let mut results = Results::default();
    let mut depth = 0;
    loop {
        match reader.read_event().ok()? {
            Event::Start(element) if element.local_name().as_ref() == "testcase" => {
                results.add(read_case(&mut reader, &element)?)
            }
            Event::Start(element) => {
                results.suites += usize::from(element.local_name().as_ref() == "testsuite");
                depth += 1;
            }
            Event::End(_) if depth == 1 => return Some(results),
            Event::End(_) => depth -= 1,
            Event::Eof => return None,
            _ => {}
        }
    }
}

fn read_case(reader: &mut Reader<&[u8]>, element: &BytesStart<'_>) -> Option<Case> {
    let test = attribute(element, "name");
    let class = attribute(element, "classname");
    // jest repeats the name of the test as its class.
    let name = if class.is_empty() || class == test { test } else { format!("{class}::{test}") };
    let seconds = attribute(element, "time").parse().ok();
    let duration = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    let duration_ns = duration.map(|duration| duration.as_nanos() as u64);
    let mut case = Case { name: name.trim().into(), duration_ns, ..Case::default() };
    loop {
        let child = match reader.read_event().ok()? {
            Event::Start(child) => child,
            Event::End(_) => return Some(case),
            Event::Eof => return None,
            _ => continue,
        };
        let text = read_text(reader)?;
        match child.local_name().as_ref() {
            "failure" | "error" => {
                case.message.get_or_insert_with(|| attribute(&child, "message"));
                case.details += &text;
            }
            "skipped" => {
                case.is_skipped = true;
                case.is_expected_to_fail =
                    matches!(&*attribute(&child, "type"), "pytest.xfail" | "todo");
            }
            "system-out" | "system-err" => case.printed += &text,
            _ => {}
        }
    }
}

/// All text up to the end of the element that has just begun, and a line break.
fn read_text(reader: &mut Reader<&[u8]>) -> Option<String> {
    let mut text = String::new();
    let mut depth = 0;
    loop {
        match reader.read_event().ok()? {
            Event::Text(part) => text += &part,
            Event::CData(part) => text += &part,
            Event::GeneralRef(name) => {
                text += &unescape(&format!("&{};", &*name)).unwrap_or_default()
            }
            Event::Start(_) => depth += 1,
            Event::End(_) if depth == 0 => return Some(text + "\n"),
            Event::End(_) => depth -= 1,
            Event::Eof => return None,
            _ => {}
        }
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> String {
    let found = element.try_get_attribute(name).ok().flatten();
    found
        .and_then(|found| Some(found.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned()))
        .unwrap_or_default()
}

impl Results {
    fn add(&mut self, case: Case) {
        let Case { name, duration_ns, is_skipped, is_expected_to_fail, message, details, printed } =
            case;
        // gotestsum gives every failure this message, so the output says more.
        let message = message.map(|text| if text == "Failed" { String::new() } else { text });
        // Node reports a test that is still to do as both skipped and failed.
        let message = if is_skipped { None } else { message };
        self.tests.push(ReportedTest {
            name: name.clone(),
            duration_ns,
            message: message.clone(),
            is_command: false,
        });
        if is_skipped {
            self.skipped.extend((!is_expected_to_fail).then_some(name));
            return;
        }
        let Some(message) = message else { return self.passed += 1 };
        let output = if details.trim().is_empty() { printed } else { details };
        self.failed.push(FailedTest { name, message, output });
    }
}

#[cfg(test)]
mod tests {
    use super::read;

    #[test]
    fn failures_and_errors_count_at_any_depth_and_skipped_tests_do_not_pass() {
        let xml = r#"<testsuites><testsuite name="a">
            <testcase classname="shop" name="pays"/>
            <testcase classname="shop" name="ships"><skipped type="todo"/><failure/></testcase>
            <testcase classname="shop" name="refunds"><skipped message="no key"/></testcase>
            <testsuite name="b">
              <testcase classname="cart" name="adds"><failure message="1 &lt; 2">a &lt; b <![CDATA[& c]]></failure></testcase>
              <testcase classname=" logs in" name=" logs in"><error message="Failed"/><system-err>refused</system-err></testcase>
            </testsuite></testsuite></testsuites>"#;
        let results = read(xml.as_bytes()).unwrap();
        let failed = results.failed.iter().map(|test| [&*test.name, &test.message, &test.output]);
        assert_eq!(results.passed, 1);
        assert_eq!(results.skipped, ["shop::refunds"]);
        assert_eq!(
            Vec::from_iter(failed),
            [["cart::adds", "1 < 2", "a < b & c\n"], ["logs in", "", "refused\n"]]
        );
        assert_eq!(read(br#"<testsuite><testcase name="a"/></testsuite>"#).unwrap().passed, 1);
        assert_eq!(read(&xml.as_bytes()[..90]), None);
    }
}
