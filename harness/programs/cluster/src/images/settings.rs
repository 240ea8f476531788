//! The configuration of an image. Source: the OCI Image Format Specification, `config.md`.

use std::collections::BTreeMap;
use std::io;

use serde::Deserialize;
use serde::de::IgnoredAny;
use wrack_scenario::system::{Health, Image, Mount};

use crate::images::digest::Digest;
use crate::images::manifest::{Platform, parse};

#[derive(Deserialize)]
pub struct Configuration {
    #[serde(flatten)]
    pub platform: Platform,
    pub rootfs: Layers,
    config: Option<Settings>,
}

#[derive(Deserialize)]
pub struct Layers {
    /// The digests of the layers without their compression.
    pub diff_ids: Vec<Digest>,
}

/// Builders write `null` for what is absent.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    stop_signal: Option<String>,
    healthcheck: Option<Check>,
}

/// Times are in nanoseconds. 0 stands for what is absent.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Check {
    test: Option<Vec<String>>,
    interval: u64,
    timeout: u64,
    start_period: u64,
    start_interval: u64,
    retries: u32,
}

impl Check {
    fn health(self) -> Health {
        let given = |ns: u64| Some(ns).filter(|ns| *ns > 0);
        Health {
            test: match self.test.as_deref() {
                Some([form, words @ ..]) if form == "CMD" => Some(words.into()),
                Some([form, line]) if form == "CMD-SHELL" => {
                    Some(["/bin/sh", "-c", line].map(Into::into).into())
                }
                _ => None,
            },
            interval_ns: given(self.interval),
            timeout_ns: given(self.timeout),
            start_period_ns: given(self.start_period),
            start_interval_ns: given(self.start_interval),
            retries: Some(self.retries).filter(|retries| *retries > 0),
        }
    }
}

impl Configuration {
    pub fn read(bytes: &[u8]) -> io::Result<Self> {
        parse(bytes, "its configuration")
    }

    /// The image, without its digest and its folder.
    pub fn settings(self) -> Image {
        let it = self.config.unwrap_or_default();
        let variable = |text: String| text.split_once('=').map(|(a, b)| (a.into(), b.into()));
        let volumes = it.volumes.unwrap_or_default().into_keys();
        Image {
            entrypoint: it.entrypoint.unwrap_or_default(),
            command: it.cmd.unwrap_or_default(),
            environment: it.env.into_iter().flatten().filter_map(variable).collect(),
            user: it.user.unwrap_or_default(),
            folder: it.working_dir.unwrap_or_default(),
            volumes: volumes.filter_map(|path| Mount::place(&format!("/{path}")).ok()).collect(),
            stop_signal: it.stop_signal.unwrap_or_default(),
            health: it.healthcheck.unwrap_or_default().health(),
            ..Image::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Configuration;

    #[test]
    fn settings_are_read_as_docker_writes_them() {
        let text = r#"{"os": "linux", "architecture": "amd64", "rootfs": {"diff_ids": []}, "config": {
            "Entrypoint": null, "Env": ["A=b=c"], "Volumes": {"/data/": {}}, "Labels": null,
            "Healthcheck": {"Test": ["CMD-SHELL", "a || b"], "Interval": 5, "Timeout": 0}}}"#;
        let image = Configuration::read(text.as_bytes()).unwrap().settings();
        assert_eq!(image.environment, [("A".into(), "b=c".into())]);
        assert_eq!((image.volumes, image.entrypoint), (vec!["/data".into()], vec![]));
        assert_eq!(image.health.test.unwrap(), ["/bin/sh", "-c", "a || b"]);
        assert_eq!((image.health.interval_ns, image.health.timeout_ns), (Some(5), None));
    }
}
