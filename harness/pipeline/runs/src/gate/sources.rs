//! Finds the files of the project that stacks name. A program may have been built elsewhere, or run in an image.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use wrack_history::stack::{Frame, Stack};

/// A path, from the working folder if it is below that, and a line.
pub type Location = (String, usize);

/// The folders in which package managers keep the code of others.
const DEPENDENCIES: [&str; 6] =
    ["/site-packages/", "/dist-packages/", "/node_modules/", "/vendor/", "/.cargo/", "/pkg/mod/"];
/// The number of entries of folders that are looked at.
const ENTRIES_MAX: usize = 50_000;

/// The frames that belong neither to a runtime nor to a dependency, the innermost first. With sources, only those that have one.
pub(crate) fn own_frames(stack: &Stack) -> impl Iterator<Item = &Frame> {
    let own = stack.frames.iter().filter(|frame| frame.is_own && !is_dependency(&frame.file));
    let has_sources = own.clone().any(|frame| !frame.file.is_empty());
    own.filter(move |frame| !has_sources || !frame.file.is_empty())
}

fn is_dependency(path: &str) -> bool {
    DEPENDENCIES.iter().any(|folder| path.contains(folder))
}

/// The first of these lines whose file is below the working folder, or below that of the system.
pub(crate) fn first_in_project<'a>(
    here: &Path,
    lines: impl Iterator<Item = (&'a str, usize)>,
) -> Option<Location> {
    let (working, here) = (Path::new(".").canonicalize().ok()?, here.canonicalize().ok()?);
    let root = if here.starts_with(&working) { &working } else { &here };
    let mut files = None;
    lines.filter(|(_, line)| *line > 0).find_map(|(file, line)| {
        let path = match here.join(file).canonicalize() {
            Ok(path) => Some(path).filter(|path| path.is_file() && path.starts_with(root))?,
            Err(_) => {
                most_alike(Path::new(file), files.get_or_insert_with(|| files_below(root)))?.clone()
            }
        };
        Some((path.strip_prefix(&working).unwrap_or(&path).display().to_string(), line))
    })
}

/// The path of a file from the root of the checkout; `None` if the file is elsewhere, or built in.
pub fn in_repository(path: &str) -> Option<String> {
    let file = Path::new(path).canonicalize().ok()?;
    let working = Path::new(".").canonicalize().ok()?;
    let checkouts = working.ancestors().chain(file.ancestors());
    let checkouts = checkouts.filter(|folder| folder.join(".git").exists()).map(Path::to_owned);
    // A runner without Git unpacks an archive into its workspace.
    let workspaces = ["GITHUB_WORKSPACE", "CI_PROJECT_DIR"].into_iter();
    let workspaces =
        workspaces.filter_map(|name| std::fs::canonicalize(std::env::var_os(name)?).ok());
    let mut roots = checkouts.chain(workspaces).chain([working.clone()]);
    let relative = roots.find_map(|root| file.strip_prefix(root).ok())?;
    Some(Vec::from_iter(relative.iter().map(|part| part.to_string_lossy())).join("/"))
}

/// The only file whose path has the longest end in common with this one.
fn most_alike<'a>(path: &Path, files: &'a [PathBuf]) -> Option<&'a PathBuf> {
    let shared = |file: &PathBuf| {
        file.iter().rev().zip(path.iter().rev()).take_while(|(a, b)| a == b).count()
    };
    let most = files.iter().map(shared).max().filter(|most| *most > 0)?;
    let mut best = files.iter().filter(|file| shared(file) == most);
    best.next().filter(|_| best.next().is_none())
}

fn files_below(root: &Path) -> Vec<PathBuf> {
    let (mut files, mut folders, mut left) =
        (Vec::new(), VecDeque::from([root.to_owned()]), ENTRIES_MAX);
    while let Some(folder) = folders.pop_front() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten().take(left) {
            left -= 1;
            let name = format!("/{}/", entry.file_name().display());
            match entry.file_type().is_ok_and(|it| it.is_dir()) {
                true if name.starts_with("/.") || is_dependency(&name) => {}
                true => folders.push_back(entry.path()),
                false => files.push(entry.path()),
            }
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_of_an_image_means_the_only_file_that_ends_most_like_it() {
        let files = ["web/shop/views.py", "web/admin/views.py", "web/main.py"].map(PathBuf::from);
        let check = |path, expected| assert_eq!(most_alike(Path::new(path), &files), expected);
        check("/app/shop/views.py", Some(&files[0]));
        check("/app/main.py", Some(&files[2]));
        check("/app/views.py", None);
        check("/app/other.py", None);
    }
}
