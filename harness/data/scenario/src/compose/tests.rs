use std::fs;

use crate::placeholder::restored;
use crate::system::{ImageSource, Kind, Mounted, RestartPolicy};
use crate::testing::{catalogue, whole};
use crate::{Given, System, read_for, read_system};

const CLIENT: &str = "[system.client]\nurl = 'http://{address}'\nread = { request = 'GET /' }";
const NAMED: &str = "compose = 'compose.yaml'";

/// Reads a description with these lines in `[system]`. A line `--- PATH` in the text begins another file than `compose.yaml`.
fn read(description: &str, files: &str) -> Result<System, String> {
    let folder = tempfile::tempdir().unwrap();
    for file in format!("compose.yaml\n{files}").split("\n--- ") {
        let (path, text) = file.split_once('\n').unwrap();
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let path = folder.path().join("shop.toml").display().to_string();
    let system = read_system(&path, &format!("[system]\n{description}\n{CLIENT}"), &catalogue());
    let mut system = system.map_err(|mistakes| mistakes.to_string())?;
    system.take_variables(&Default::default()).unwrap();
    Ok(system)
}

fn variables(kind: &Kind) -> Vec<String> {
    kind.environment.iter().map(|(name, value)| format!("{name}={}", restored(value))).collect()
}

fn mounts(kind: &Kind) -> Vec<(&str, Mounted)> {
    let mounts = &kind.container.as_ref().unwrap().mounts;
    mounts.iter().map(|mount| (mount.at.as_str(), mount.of.clone())).collect()
}

#[track_caller]
fn refuses(description: &str, files: &str, expected: &[&str]) {
    let told = read(description, files).unwrap_err();
    for expected in expected {
        assert!(told.contains(expected), "{expected}\nis not in\n{told}");
    }
    assert!(!told.contains("hunter"), "{told}");
}

const SHOP: &str = r#"x-app: &app
  build: { context: app, args: [MODE=test] }
  env_file: [app.env, { path: absent.env, required: false }]
  restart: on-failure
services:
  my_db:
    image: postgres:${VERSION_OF_DB:-15}
    restart: "no"
    container_name: Store
    healthcheck: { test: pg_isready -q, interval: 1m0.5s, retries: "${TRIES_OF_DB}" }
    volumes: [data:/data, "./init.sql:/init.sql:ro,z", /cache, ./absent:/more]
    secrets: [word, { source: key, target: other }]
  migrate:
    <<: *app
    command: [sh, -c, 'echo $${data} {host}']
    depends_on: { my_db: { condition: service_healthy } }
  web:
    <<: *app
    restart: always
    deploy: { replicas: 2 }
    environment: [ZONE=b, ONLY_IN_DOTENV, NOWHERE_SET, "API_TOKEN=hunter-2"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    links: [my_db:old]
    ports: ["8080:80"]
  debug: { image: shell, profiles: [debug], privileged: true }
volumes: { data: }
secrets: { word: { environment: WORD_OF_DB }, key: { file: key.txt } }
--- .env
TRIES_OF_DB=7
ONLY_IN_DOTENV=yes
WORD_OF_DB=hunter-3
--- app.env
ZONE=a
TRIES=${TRIES_OF_DB}
--- init.sql

--- key.txt
hunter-4"#;

#[test]
fn each_service_becomes_a_kind_or_a_job() {
    let system = read(NAMED, SHOP).unwrap();
    assert_eq!(system.nodes, ["my_db", "web-1", "web-2"]);
    let steps = Vec::from_iter(system.steps().iter().map(|step| step.kind().name.clone()));
    assert_eq!(steps, ["my_db", "migrate", "web"]);
    let (db, web, job) = (&system.kinds[0], &system.kinds[1], &system.jobs[0]);
    assert_eq!(db.container.as_ref().unwrap().source, ImageSource::Named("postgres:15".into()));
    assert_eq!(db.start.aliases, ["old", "store"]);
    let health = &db.start.health;
    assert_eq!(health.test.as_ref().unwrap(), &["/bin/sh", "-c", "pg_isready -q"]);
    assert_eq!((health.interval_ns, health.retries), (Some(60_500_000_000), Some(7)));
    assert_eq!((db.is_restarted(), web.start.policy), (false, Some(RestartPolicy::Always)));
    assert_eq!([&web.start.after[..], &web.start.behind], [["migrate"], ["my_db"]]);
    assert_eq!(variables(web), ["API_TOKEN=hunter-2", "ONLY_IN_DOTENV=yes", "TRIES=7", "ZONE=b"]);
    assert!(!job.command.contains('{'));
    assert_eq!(shlex::split(&restored(&job.command)).unwrap(), ["sh", "-c", "echo ${data} {host}"]);
    let (paths, of): (Vec<_>, Vec<_>) = mounts(db).into_iter().unzip();
    assert_eq!(paths, ["/data", "/init.sql", "/cache", "/more", "/run/secrets/other"]);
    assert_eq!(
        of[..3],
        [
            Mounted::Volume(Some("data".into())),
            Mounted::Bind("init.sql".into()),
            Mounted::Volume(None)
        ]
    );
    assert_eq!(of[3..], [Mounted::Bind("absent".into()), Mounted::Bind("key.txt".into())]);
    assert_eq!(db.files["/run/secrets/word"], "hunter-3");
    assert_eq!(system.secrets.mask("hunter-2 hunter-3 hunter-4"), "$API_TOKEN $word $key");
    let left_out =
        Vec::from_iter(system.left_out.iter().map(|line| line.split(": ").next().unwrap()));
    let expected = [
        "the bind absent of my_db (compose.yaml:11)",
        "the service debug (compose.yaml:25)",
        "`ports` of web (compose.yaml:24)",
    ];
    assert_eq!(left_out, expected);
}

#[test]
fn the_description_adds_to_services_and_replaces_them() {
    let description = r#"compose = { files = "compose.yaml", profiles = "debug", without = ["debug", "migrate"] }
environment = { ZONE = "c" }
kinds.pay = { nodes = 1, command = "pay {web}", after = "web" }
kinds.web = { nodes = 1, image = "shop", tolerates = ["bit-rot"] }
kinds.my_db = { provides = "http://db.example" }"#;
    let system = read(description, SHOP).unwrap();
    assert_eq!(system.nodes, ["my_db", "web", "pay"]);
    let web = &system.kinds[1];
    assert_eq!((web.environment["ZONE"].as_str(), web.start.after.len()), ("c", 0));
    assert_eq!(web.container.as_ref().unwrap().source, ImageSource::Named("shop".into()));
    assert!(system.kinds[0].container.is_none() && system.jobs.is_empty());
    let system = read(&format!("{NAMED}\nkinds.web.setup = ''"), SHOP).unwrap();
    assert_eq!((system.nodes.len(), system.jobs.len()), (1, 2));
    refuses(
        &format!("{NAMED}\nkinds.wbe.nodes = 1"),
        SHOP,
        &["shop.toml:3:", "did you mean `web`?"],
    );
    refuses(
        &description.replace("\"debug\", w", "\"debgu\", w"),
        SHOP,
        &["shop.toml:2:", "did you mean `debug`?"],
    );
    refuses("compose = 'other.yaml'", SHOP, &["shop.toml:2:", "cannot read"]);
}

#[test]
fn a_result_in_real_time_is_judged_without_the_compose_file() {
    let system = read(&format!("{NAMED}\nkinds.a = {{ command = 'a {{web}}' }}"), SHOP).unwrap();
    let source = system.clone().for_results().source;
    assert_eq!(read_system("a.toml", &source, &catalogue()).unwrap().nodes, system.nodes);
    assert!(!source.contains("hunter"), "{source}");
}

#[test]
fn later_files_and_extended_and_included_ones_are_merged() {
    let files = r#"include: [queue/compose.yaml]
services:
  web:
    extends: { file: common/base.yaml, service: app }
    command: [one, two]
    environment: [A=1, B=1, C=1]
    devices: [/dev/kvm]
    tmpfs: /a
--- over.yaml
services:
  web:
    command: [three]
    environment: { B: 2, C: !reset null }
    devices: !reset []
    tmpfs: !override [/b]
    volumes: [/socket]
--- common/base.yaml
services:
  root: { build: ., environment: { A: 0, D: 0 } }
  app: { extends: root, volumes: [./base.yaml:/base, /var/run/docker.sock:/socket] }
--- queue/compose.yaml
services: { queue: { image: "redis:$VERSION_OF_QUEUE", build: . }, other: { image: "redis:7" } }
--- queue/.env
VERSION_OF_QUEUE=7"#;
    let system = read("compose = ['compose.yaml', 'over.yaml']", files).unwrap();
    assert_eq!(system.nodes, ["queue", "other", "web"]);
    let context =
        |kind: &Kind| kind.container.as_ref().unwrap().source.build().unwrap().context.clone();
    assert_eq!(Vec::from_iter(system.kinds.iter().map(context)), ["queue", "queue", "common"]);
    let web = &system.kinds[2];
    assert_eq!((web.command.as_str(), variables(web).join(" ").as_str()), ("three", "A=1 B=2 D=0"));
    let bind = Mounted::Bind("common/base.yaml".into());
    assert_eq!(
        mounts(web),
        [("/base", bind), ("/socket", Mounted::Volume(None)), ("/b", Mounted::Memory)]
    );
}

#[test]
fn what_no_member_can_have_and_mistakes_are_refused_at_their_lines() {
    for (line, expected) in [
        ("privileged: true", "web cannot have `privileged`"),
        ("devices: [/dev/kvm]", "without = [\"web\"]"),
        ("deploy: {resources: {reservations: {devices: [{count: 1}]}}}", "no devices"),
        ("network_mode: host", "`network_mode: host`"),
        ("volumes: ['/var/run/docker.sock:/s']", "Docker's socket"),
        ("volumes: ['/var/lib/../run:/s']", "cannot have /var/run"),
        ("volumes: ['data:/s']", "unknown volume `data`"),
        ("enviroment: {DB_PASSWORD: hunter}", "did you mean `environment`?"),
        ("environment: {DB_PASSWORD: hunter]", "invalid YAML"),
        ("environment: [DB_PASSWORD: hunter]", "without a dash"),
        ("environment: {URL: 'x://u:hunter@${NOWHERE_SET:?}'}", "NOWHERE_SET is required"),
        ("command: echo ${A", "has no `}`"),
        ("command: echo 'a", "a quotation does not end"),
        ("restart: allways", "did you mean `always`?"),
        ("healthcheck: {interval: 10}", "not a duration"),
        ("healthcheck: {test: [curl, x]}", "`CMD-SHELL`"),
        ("depends_on: [wbe]", "did you mean `web`?"),
        ("extends: web", "leads in a circle"),
        ("env_file: absent.env", "cannot read"),
        ("image: again", "set twice"),
        ("scale: 99", "more than 25"),
        ("user: *nobody", "invalid YAML"),
    ] {
        let file = format!("services:\n  web:\n    image: a\n    {line}\n");
        refuses(NAMED, &file, &["compose.yaml:4:", expected]);
    }
    refuses(
        NAMED,
        "services: {a: {image: a, links: [b]}, b: {image: b, depends_on: [a]}}",
        &["never start"],
    );
    refuses(NAMED, "services: {a: {image: a, scale: 2}, a-1: {image: b}}", &["called `a-1`"]);
    refuses(NAMED, "services: {../a: {image: a}}", &["is not a name"]);
    refuses(NAMED, "include: [compose.yaml]", &["leads in a circle"]);
    refuses(NAMED, "", &["has no services"]);
    refuses(NAMED, "services: {}\n--- .env\nA='hunter", &[".env:1:1"]);
    let doubled = (1..30).map(|level| format!("x-{level}: &a{level} [*a{0}, *a{0}]\n", level - 1));
    refuses(
        NAMED,
        &format!("x-0: &a0 a\n{}", String::from_iter(doubled)),
        &["more than 100000 values"],
    );
}

#[test]
fn a_scenario_names_a_service_or_one_of_its_members() {
    let system = read(NAMED, SHOP).unwrap();
    let target = |text: &str| {
        let text = whole(&format!("[[fault]]\nkind = 'crash'\nat = '1s'\ntarget = {text}"));
        let given = Given { system: Some(&system), ..Given::default() };
        let scenario = read_for("a.toml", &text, &catalogue(), given).unwrap();
        format!("{:?}", scenario.faults[0])
    };
    assert_eq!(target("'web'"), target("['web-1', 'web-2']"));
    assert_eq!(target("['my_db', 'web']"), target("['my_db', 'web-1', 'web-2']"));
    assert_ne!(target("'web'"), target("'web-1'"));
}
