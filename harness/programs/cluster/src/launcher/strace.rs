//! The logs of system calls that the variable [`STRACE`] asks for.

use std::path::Path;
use std::{env, fs, io};

use wrack_scenario::{Scenario, System};
use wrack_sim::NodeId;
use wrack_virtual_time::STRACE;

/// The members that the variable names: `n1`, `n1,n3` or `all`.
///
/// Errors: it names something else.
pub(crate) fn members(scenario: &Scenario, system: &System) -> Result<Vec<NodeId>, String> {
    let value = env::var_os(STRACE).unwrap_or_default().to_string_lossy().into_owned();
    if !value.is_empty() && system.programs.is_some() {
        return Err(format!("{STRACE} needs members on hosts, which Maelstrom's programs are not"));
    }
    let all = (0..scenario.nodes.len() as u16).map(NodeId);
    if value == "all" {
        return Ok(all.collect());
    }
    let member = |name: &str| {
        all.clone().find(|member| scenario.nodes[member.index()] == name).ok_or_else(|| {
            let known = scenario.nodes.join(", ");
            format!("{STRACE} names {name}, which is no member; write some of {known}, or all")
        })
    };
    value.split(',').map(str::trim).filter(|name| !name.is_empty()).map(member).collect()
}

/// Writes the logs into the folder of the members' logs, and removes those of an earlier run.
pub(crate) fn save(
    folder: &Path,
    logs: &[(NodeId, String)],
    scenario: &Scenario,
    system: &System,
) -> io::Result<()> {
    for (index, name) in scenario.nodes.iter().enumerate() {
        let path = folder.join(format!("{name}.strace"));
        match logs.iter().find(|(member, _)| member.index() == index) {
            Some((_, log)) => {
                fs::create_dir_all(folder)?;
                fs::write(path, system.secrets.mask(log))?;
            }
            None => _ = fs::remove_file(path),
        }
    }
    Ok(())
}
