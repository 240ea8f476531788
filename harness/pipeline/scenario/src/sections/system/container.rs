//! Reads the keys of a kind whose programs come from an image.

use super::{exclude, filled, texts_of};
use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::system::{Build, Container, ImageSource, Mount, Mounted, STOP_SIGNALS};
use crate::value;

/// The keys that name an image, and then those that need one.
pub(super) const KEYS: [&str; 7] =
    ["image", "build", "entrypoint", "user", "stop_signal", "volumes", "tmpfs"];

/// Reads the keys over those of a service. `None` if the kind has no image.
pub(super) fn read(
    fields: &mut Fields,
    service: Option<&Container>,
    names: &[&str],
) -> Option<Container> {
    let source = match (fields.get("image"), fields.get("build")) {
        (Some(item), _) => {
            exclude(fields, &["build"], item, ("and `image` exclude each other", "the image"));
            ImageSource::Named(fields.keep("image", value::words(item)).unwrap_or_default())
        }
        (None, Some(item)) => ImageSource::Built(build(fields, item)),
        (None, None) if let Some(service) = service => service.source.clone(),
        (None, None) => {
            for key in &KEYS[2..] {
                if let Some(item) = fields.get(key) {
                    let title = format!("`{key}` needs an image");
                    fields.report(ParseError::new(item.span(), title, "add `image` or `build`"));
                }
            }
            return None;
        }
    };
    let entrypoint = |item: &Item| match value::text(item) {
        Ok("") => Ok(String::new()),
        _ => filled(item, names),
    };
    let memory = |text: &str| {
        Mount::place(text).map(|at| Mount { at, of: Mounted::Memory, is_read_only: false })
    };
    let volumes = fields.read("volumes", |item| mounts(item, Mount::parse));
    let in_memory = fields.read("tmpfs", |item| mounts(item, memory));
    let own = Vec::from_iter(volumes.into_iter().chain(in_memory).flatten());
    let mut base = service.cloned().unwrap_or_else(|| Container::of(source.clone()));
    base.mounts.retain(|mount| !own.iter().any(|other| other.at == mount.at));
    let signal = |item: &Item| Ok(value::choice(item, STOP_SIGNALS)?.into());
    Some(Container {
        source,
        entrypoint: fields.read("entrypoint", entrypoint).or(base.entrypoint),
        user: fields.read("user", value::words).or(base.user),
        stop_signal: fields.read("stop_signal", signal).or(base.stop_signal),
        mounts: [base.mounts, own].concat(),
        ..base
    })
}

/// A folder, or a table.
fn build<'a>(outer: &Fields<'a>, item: &'a Item<'a>) -> Build {
    if item.get_ref().is_str() {
        let context = outer.keep("build", value::words(item)).unwrap_or_default();
        return Build { context, ..Build::default() };
    }
    let mut fields = Fields::of(item, outer.path_of("build"), outer.findings);
    let build = Build {
        context: fields.read("context", value::words).unwrap_or(".".into()),
        dockerfile: fields.read("dockerfile", value::words),
        target: fields.read("target", value::words),
        args: texts_of(fields.section("args"), &[]),
    };
    fields.finish();
    build
}

fn mounts(
    item: &Item,
    parse: fn(&str) -> Result<Mount, &'static str>,
) -> Result<Vec<Mount>, ParseError> {
    value::list(item, "a list of paths", |item| {
        let text = filled(item, &["here"])?;
        parse(&text)
            .map_err(|why| ParseError::new(item.span(), format!("cannot mount `{text}`"), why))
    })
}

#[cfg(test)]
mod tests {
    use crate::system::{ImageSource, Mounted};
    use crate::testing::catalogue;
    use crate::{System, read_system};

    const SHOP: &str = r#"
[system]
client = { to = "web", url = "http://{address}", read = { request = "GET /" } }
[system.kinds]
db = { image = "postgres:15", volumes = ["data:/data"], tmpfs = ["/run"], user = "postgres" }
migrate = { build = { args.MODE = "test" }, setup = "", entrypoint = "" }
web = { build = "web", command = "serve" }
"#;

    fn read(text: &str) -> Result<System, String> {
        read_system("shop/a.toml", text, &catalogue()).map_err(|mistakes| mistakes.to_string())
    }

    #[test]
    fn a_kind_with_an_image_needs_no_command() {
        let system = read(SHOP).unwrap();
        let [db, job] = [&system.kinds[0], &system.jobs[0]].map(|kind| {
            assert_eq!(kind.command, "");
            kind.container.as_ref().unwrap()
        });
        assert_eq!(db.source, ImageSource::Named("postgres:15".into()));
        assert_eq!([&db.mounts[1].at, db.user.as_ref().unwrap()], ["/run", "postgres"]);
        assert_eq!(db.mounts[1].of, Mounted::Memory);
        assert!(matches!(&job.source, ImageSource::Built(build) if build.args["MODE"] == "test"));
        assert_eq!(job.entrypoint.as_deref(), Some(""));
    }

    #[test]
    fn mistakes_say_what_to_write() {
        let check = |from: &str, to: &str, expected: &str| {
            let told = read(&SHOP.replace(from, to)).unwrap_err();
            assert!(told.contains(expected), "{told}");
        };
        check("image = \"postgres:15\"", "command = 'x'", "`volumes` needs an image");
        check("data:/data", "data:data", "needs an absolute path in the container");
        check("build = \"web\"", "build = 'a', image = 'b'", "exclude each other");
    }
}
