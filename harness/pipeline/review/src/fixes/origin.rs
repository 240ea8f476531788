//! Finds the place in a team's files where a setting belongs.

use std::path::Path;

use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table};
use wrack_history::duration;
use wrack_history::gate::ImportedValue;
use wrack_reports::review::{Change, Origin};
use wrack_scenario::{Scenario, architecture_file, without_imports};

use crate::keys::Setting;

pub(super) fn change(written: &Scenario, setting: &Setting) -> Change {
    let own = (written.path.clone(), without_imports(&written.source).to_owned());
    // A scenario's own keys take precedence over those of the file that it builds on.
    let places = shared_file(written).into_iter().chain([own]);
    let places = places.filter_map(|(file, text)| locate(&file, &text, setting));
    let mut origin = places.max_by_key(|(depth, _)| *depth).map(|(_, origin)| origin);
    if let Some(Origin::Configuration { file, key, .. }) = &mut origin
        && let Some(field) = field_in_manifest(&setting.path.get(2..).unwrap_or_default().join("."))
        && let Some(value) = imported(written, &setting.path[1], field)
    {
        *file = format!("{}:{}", value.file, value.line);
        if value.text.is_none() && field.starts_with(&value.name) && value.name != field {
            *key = format!("add a {}, with {key}", value.name);
        }
    }
    Change { key: setting.path.join("."), value: setting.value.to_string(), origin }
}

/// What Wrack has read of a field in the workload with a service's name, or else of the nearest table around that field.
fn imported<'a>(written: &'a Scenario, service: &str, field: &str) -> Option<&'a ImportedValue> {
    let is_own = |value: &&ImportedValue| {
        ["Deployment", "StatefulSet"].iter().any(|kind| value.owner == format!("{kind}/{service}"))
    };
    let own = written.imported_values.iter().filter(is_own);
    let around = own.clone().filter(|value| field.starts_with(&value.name));
    around
        .max_by_key(|value| value.name.len())
        .or(own.clone().find(|value| value.name == "resources.limits.cpu"))
}

/// The path and the text of the file on which a scenario builds.
fn shared_file(written: &Scenario) -> Option<(String, String)> {
    let file = beside(&written.path, &architecture_file(&written.source)?);
    let keys: Table = written.source.parse().ok()?;
    let text =
        keys.get("imported")?.as_array()?.iter().find_map(|one| one.get("text")?.as_str())?;
    Some((file, text.into()))
}

fn beside(path: &str, file: &str) -> String {
    Path::new(path).with_file_name(file).display().to_string()
}

/// How many names of a setting's path the file has, and where the last of them is.
fn locate(file: &str, text: &str, setting: &Setting) -> Option<(usize, Origin)> {
    let root = DeTable::parse(text).ok()?;
    let mut item = root.get_ref().get(setting.path[0].as_str())?;
    let mut depth = 1;
    while let Some(inner) = setting.path.get(depth).and_then(|name| child(item, name)) {
        item = inner;
        depth += 1;
    }
    let manifests =
        item.get_ref().get("kubernetes").map(|it| it.get_ref().get("file").unwrap_or(it));
    let manifest = manifests.and_then(|it| child(it, "0").unwrap_or(it).get_ref().as_str());
    if let Some((manifest, field)) =
        manifest.zip(field_in_manifest(&setting.path[depth..].join(".")))
    {
        let value = setting.value.to_string();
        let value = if field.to_lowercase().ends_with("seconds") {
            value.replace(['"', 's'], "")
        } else {
            value
        };
        let key = format!("{field} of {}", setting.path[1]);
        return Some((depth, Origin::Configuration { file: beside(file, manifest), key, value }));
    }
    let text_of = |key: &str| item.get_ref().get(key)?.get_ref().as_str();
    if let (Some(configuration), Some(key)) = (text_of("file"), text_of("key")) {
        let in_unit = || {
            let ns = duration::parse(setting.value.as_str()?).ok()?;
            Some((ns as f64 / duration::unit_ns(text_of("unit")?)? as f64).to_string())
        };
        let value = in_unit().unwrap_or_else(|| setting.value.to_string());
        return Some((
            depth,
            Origin::Configuration { file: beside(file, configuration), key: key.into(), value },
        ));
    }
    let line = text[..item.span().start].matches('\n').count() + 1;
    Some((depth, Origin::Scenario { file: file.into(), line }))
}

/// The field of a Deployment that stands for a key which a fix can set.
fn field_in_manifest(key: &str) -> Option<&'static str> {
    Some(match key {
        "replicas" => "replicas",
        "stop.delay" => "lifecycle.preStop.sleep.seconds",
        "stop.grace" => "terminationGracePeriodSeconds",
        "readiness.every" => "readinessProbe.periodSeconds",
        "rollout.surge" => "strategy.rollingUpdate.maxSurge",
        "rollout.unavailable" => "strategy.rollingUpdate.maxUnavailable",
        _ => return None,
    })
}

fn child<'t, 'a>(item: &'t Spanned<DeValue<'a>>, name: &str) -> Option<&'t Spanned<DeValue<'a>>> {
    match item.get_ref() {
        DeValue::Array(list) => list.get(name.parse::<usize>().ok()?),
        value => value.get(name),
    }
}
