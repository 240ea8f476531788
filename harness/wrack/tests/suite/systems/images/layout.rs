//! Writes a small image as an OCI layout, from the static programs of Debian's busybox and gosu.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};

const TYPES: &str = "application/vnd.oci.image";
const APPLETS: &str = "cat chown find httpd id mv sh stat touch true wc xargs";

/// A layer. A text that begins with `->` makes a link, and a path that ends with `/` a folder.
pub fn layer<'a>(entries: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Vec<u8> {
    let mut builder = Builder::new(Vec::new());
    for (path, mut contents) in entries {
        let mut header = Header::new_gnu();
        // The builder itself would refuse paths with `..`.
        header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
        if let Some(target) = contents.strip_prefix(b"->") {
            header.set_link_name_literal(target).unwrap();
            header.set_entry_type(EntryType::Symlink);
            contents = b"";
        } else if path.ends_with('/') {
            header.set_entry_type(EntryType::Directory);
        }
        header.set_mode(0o755);
        header.set_size(contents.len() as u64);
        header.set_cksum();
        builder.append(&header, contents).unwrap();
    }
    builder.into_inner().unwrap()
}

/// The layers of a store that serves HTTP on port 80.
pub fn store() -> Vec<Vec<u8>> {
    let read = |file: &str| fs::read(wrack_skip::packaged(file).unwrap()).unwrap();
    let [busybox, gosu] = ["bin/busybox", "sbin/gosu"].map(read);
    let applets = Vec::from_iter(APPLETS.split(' ').map(|name| format!("bin/{name}")));
    let links = applets.iter().map(|path| (path.as_str(), &b"->/bin/busybox"[..]));
    let programs = [("bin/busybox", &busybox[..]), ("bin/gosu", &gosu), ("removed", b"")];
    let texts = [
        (".wh.removed", ""),
        ("etc/passwd", "root:x:0:0::/root:/bin/sh\napp:x:70:70::/data:/bin/sh\n"),
        ("etc/group", "root:x:0:\napp:x:70:\nstaff:x:50:app\n"),
        ("data/seed", "seeded"),
        ("var/store", "->/data"),
        ("bin/entry.sh", include_str!("entry.sh")),
        ("www/cgi-bin/store", include_str!("store.sh")),
    ];
    let texts = texts.map(|(path, text)| (path, text.as_bytes()));
    vec![layer(programs.into_iter().chain(links)), layer(texts)]
}

pub fn digest(bytes: &[u8]) -> String {
    let sum = Sha256::digest(bytes);
    sum.iter().fold("sha256:".into(), |text, byte| format!("{text}{byte:02x}"))
}

pub fn blob(layout: &Path, digest: &str) -> PathBuf {
    layout.join("blobs").join(digest.replace(':', "/"))
}

/// Writes an index of two platforms with the tag `store`, and returns the id of the image for this one.
pub fn write(layout: &Path, layers: &[Vec<u8>]) -> String {
    fs::create_dir_all(layout.join("blobs/sha256")).unwrap();
    let add = |kind: &str, bytes: &[u8]| {
        fs::write(blob(layout, &digest(bytes)), bytes).unwrap();
        json!({ "mediaType": format!("{TYPES}.{kind}"), "digest": digest(bytes), "size": bytes.len() })
    };
    let document = |kind: &str, json: Value| add(kind, json.to_string().as_bytes());
    let settings = json!({
        "Entrypoint": ["entry.sh"], "Cmd": ["httpd", "-f"], "WorkingDir": "/www",
        "Env": ["PATH=/bin", "COLOUR=red", "SIZE=small"], "Volumes": { "/data": {} },
    });
    let [(other, _), (own, id)] =
        [("arm64", &[][..]), ("amd64", layers)].map(|(processor, layers)| {
            let ids = Vec::from_iter(layers.iter().map(|layer| digest(layer)));
            let config = document(
                "config.v1+json",
                json!({
                    "os": "linux", "architecture": processor, "config": settings,
                    "rootfs": { "type": "layers", "diff_ids": ids },
                }),
            );
            let layers = Vec::from_iter(layers.iter().map(|layer| add("layer.v1.tar", layer)));
            let manifest = json!({ "schemaVersion": 2, "config": config, "layers": layers });
            let mut entry = document("manifest.v1+json", manifest);
            entry["platform"] = json!({ "os": "linux", "architecture": processor });
            (entry, config["digest"].as_str().unwrap().to_owned())
        });
    let index = |manifests: &[Value]| json!({ "schemaVersion": 2, "manifests": manifests });
    let mut top = document("index.v1+json", index(&[other, own]));
    top["annotations"] = json!({ "org.opencontainers.image.ref.name": "store" });
    fs::write(layout.join("index.json"), index(&[top]).to_string()).unwrap();
    fs::write(layout.join("oci-layout"), r#"{"imageLayoutVersion": "1.0.0"}"#).unwrap();
    id
}
