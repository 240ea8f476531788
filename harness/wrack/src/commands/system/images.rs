//! Brings the images of a system onto this machine.

use wrack_scenario::System;

use crate::exit::Failure;

/// Gives each container of a system its image.
///
/// Errors: an image is refused, or cannot be reached or stored.
#[cfg(all(feature = "images", target_os = "linux"))]
pub fn fetch(system: &mut System) -> Result<(), Failure> {
    use std::collections::BTreeMap;
    use std::io::{self, ErrorKind};

    use wrack_cluster::images::Images;
    use wrack_scenario::system::ImageSource;

    use crate::exit::Exit;

    let mut known = BTreeMap::new();
    for source in system.containers().map(|container| &container.source) {
        if known.contains_key(source) {
            continue;
        }
        let mut revealed = source.clone();
        if let ImageSource::Built(build) | ImageSource::Pulled { fallback: Some(build), .. } =
            &mut revealed
        {
            build.args.values_mut().for_each(|value| *value = system.secrets.reveal(value));
        }
        let tell = |step: &str| errln!("{source}: {}", step.replace(char::is_control, " "));
        // The inner program has no network, and the outer one has done the work.
        let image = Images::new(&tell).and_then(|images| match super::is_repeated() {
            true => images.again(&revealed, &system.here()),
            false => images.fetch(&revealed, &system.here()),
        });
        let failure = |why: io::Error| {
            let is_input = matches!(why.kind(), ErrorKind::InvalidData | ErrorKind::NotFound);
            // Parts of it are texts of the image or the registry.
            let why = why.to_string().replace(char::is_control, " ");
            let message = format!("{}: {source}: {why}", system.path.display());
            Failure::new(if is_input { Exit::BadInput } else { Exit::File }, message)
        };
        known.insert(source.clone(), image.map_err(failure)?);
    }
    system.containers_mut().for_each(|it| it.image = known.get(&it.source).cloned());
    Ok(())
}

/// Errors: the system has an image.
#[cfg(not(all(feature = "images", target_os = "linux")))]
pub fn fetch(system: &mut System) -> Result<(), Failure> {
    match system.containers().next() {
        None => Ok(()),
        Some(_) if cfg!(feature = "images") => Err(Failure::usage("images need Linux")),
        Some(_) => Err(Failure::usage(wrack_history::built_without!("images"))),
    }
}
