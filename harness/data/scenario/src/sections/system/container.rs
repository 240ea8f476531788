//! Reads the keys of a kind whose programs come from an image.

use super::{exclude, filled, texts_of};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::{Build, Container, ImageSource, Mount, Mounted, STOP_SIGNALS};
use crate::value;

const CONTEXT: Key = Key::optional(
    "context",
    form::PLAIN_WORDS,
    "The folder with the files that the builder may copy; {here} if absent.",
);
const DOCKERFILE: Key =
    Key::optional("dockerfile", form::PLAIN_WORDS, "The path of the Dockerfile from that folder.");
const TARGET: Key = Key::optional("target", form::PLAIN_WORDS, "The stage to build.");
const ARGS: Key = Key::optional("args", Form::Map(&Form::Text), "The values of `ARG`.");
const BUILD_FORM: Form = Form::Named {
    name: "build",
    doc: "How an image is built.",
    form: &Form::AnyOf(&[
        form::PLAIN_WORDS,
        Form::Table(&Table::of(&[CONTEXT, DOCKERFILE, TARGET, ARGS])),
    ]),
};

const ENTRYPOINT: Key = Key::optional(
    "entrypoint",
    Form::Text,
    "The words before the command; those of the image if absent.",
);
const USER: Key = Key::optional(
    "user",
    form::PLAIN_WORDS,
    "`USER` or `USER:GROUP` in the image; that of the image if absent.",
);
const STOP_SIGNAL: Key = Key::optional(
    "stop_signal",
    Form::Choice(STOP_SIGNALS),
    "The signal that asks a member to end, such as `SIGINT`; that of the image if absent.",
);
const VOLUMES: Key = Key::optional(
    "volumes",
    Form::List(&form::PLAIN_WORDS),
    "`PATH` or `NAME:PATH` for a volume, `./FOLDER:PATH` for files of this machine, each with an \
     optional `:ro`.",
);
const TMPFS: Key = Key::optional(
    "tmpfs",
    Form::List(&form::PLAIN_WORDS),
    "Folders of the container that are empty at each start.",
);
const NEEDS_IMAGE: Table = Table::of(&[ENTRYPOINT, USER, STOP_SIGNAL, VOLUMES, TMPFS]);

pub(crate) const IMAGE: Key = Key::optional(
    "image",
    form::PLAIN_WORDS,
    "The image with its programs: a name such as `postgres:15`, `oci:FOLDER`, `oci-archive:FILE` \
     or `docker-archive:FILE`.",
);
pub(crate) const BUILD: Key = Key::optional(
    "build",
    BUILD_FORM,
    "In the place of `image`: the folder from which Docker, Podman or Buildah builds it.",
);
pub(crate) const TABLE: Table = Table::of(&[IMAGE, BUILD]).including(&[NEEDS_IMAGE]);

/// Reads the keys over those of a service. `None` if the kind has no image.
pub(super) fn read(
    fields: &mut Fields,
    service: Option<&Container>,
    names: &[&str],
) -> Option<Container> {
    let source = match (fields.get(IMAGE.name), fields.get(BUILD.name)) {
        (Some(item), _) => {
            exclude(fields, &[BUILD.name], item, ("and `image` exclude each other", "the image"));
            ImageSource::Named(fields.keep(IMAGE.name, value::words(item)).unwrap_or_default())
        }
        (None, Some(item)) => ImageSource::Built(build(fields, item)),
        (None, None) if let Some(service) = service => service.source.clone(),
        (None, None) => {
            for key in NEEDS_IMAGE.names() {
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
    let volumes = fields.parse(VOLUMES, |item| mounts(item, Mount::parse));
    let in_memory = fields.parse(TMPFS, |item| mounts(item, memory));
    let own = Vec::from_iter(volumes.into_iter().chain(in_memory).flatten());
    let mut base = service.cloned().unwrap_or_else(|| Container::of(source.clone()));
    base.mounts.retain(|mount| !own.iter().any(|other| other.at == mount.at));
    Some(Container {
        source,
        entrypoint: fields.parse(ENTRYPOINT, entrypoint).or(base.entrypoint),
        user: fields.parse(USER, value::words).or(base.user),
        stop_signal: fields.choice(STOP_SIGNAL).map(Into::into).or(base.stop_signal),
        mounts: [base.mounts, own].concat(),
        ..base
    })
}

/// A folder, or a table.
fn build<'a>(outer: &Fields<'a>, item: &'a Item<'a>) -> Build {
    if item.get_ref().is_str() {
        let context = outer.keep(BUILD.name, value::words(item)).unwrap_or_default();
        return Build { context, ..Build::default() };
    }
    let mut fields = Fields::of(item, outer.path_of(BUILD.name), outer.findings);
    let build = Build {
        context: fields.parse(CONTEXT, value::words).unwrap_or(".".into()),
        dockerfile: fields.parse(DOCKERFILE, value::words),
        target: fields.parse(TARGET, value::words),
        args: texts_of(fields.section(ARGS.name), &[]),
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
