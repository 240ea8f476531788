//! What explanations call the clients: the same names that the rest of the output uses.

use std::collections::BTreeMap;

use wrack_history::{Operation, SmolStr};

/// The names of the clients of a history.
#[derive(Clone, Copy, Debug, Default)]
pub enum Names<'a> {
    /// The clients have no names, so each is called by its process: `process 3`.
    #[default]
    Processes,
    /// Each session is a client with its number: `client 3`.
    Numbered,
    /// The clients of a run, in the order of [`Operation::client`]: `client-3`.
    Clients(&'a [SmolStr]),
    /// What a file calls its sessions. A session without a name is called by its number.
    Sessions(&'a BTreeMap<i64, SmolStr>),
}

impl<'a> Names<'a> {
    /// The names in a run, whose clients are the last of its nodes.
    pub fn of_run(nodes: &'a [SmolStr], clients: u32) -> Self {
        Self::Clients(&nodes[nodes.len().saturating_sub(clients as usize)..])
    }

    /// The client that invoked the operation.
    pub fn client(self, operation: &Operation) -> String {
        match self {
            Self::Processes | Self::Clients([]) => format!("process {}", operation.process),
            Self::Numbered => format!("client {}", operation.session),
            Self::Clients(all) => all[operation.client(all.len() as u32) as usize].to_string(),
            Self::Sessions(all) => match all.get(&operation.session.into()) {
                Some(name) if name.contains(char::is_alphabetic) => name.to_string(),
                Some(number) => format!("process {number}"),
                None => format!("process {}", operation.session),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Names;
    use crate::support::story::history;

    /// Process 12 of session 3 has read a value that looks like a client.
    fn check(names: Names<'_>, client: &str) {
        let mut read = history("p12 read k - 1..2").operations.remove(0);
        (read.session, read.result) = (3, "process 12".into());
        assert_eq!(names.sentence(&read), format!("{client} read k = \"process 12\""));
    }

    #[test]
    fn a_client_is_called_by_its_name_and_values_stay_as_they_are() {
        let nodes = ["n1".into(), "eu-1".into(), "eu-2".into()];
        check(Names::Processes, "process 12");
        check(Names::Numbered, "client 3");
        check(Names::of_run(&nodes, 2), "eu-2");
        check(Names::of_run(&nodes, 0), "process 12");
        check(Names::Sessions(&[(3, "alice".into())].into()), "alice");
        check(Names::Sessions(&[(3, "70".into())].into()), "process 70");
        check(Names::Sessions(&[].into()), "process 3");
    }
}
