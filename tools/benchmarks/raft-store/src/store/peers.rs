//! Raft's calls between nodes, as JSON over HTTP.

use std::io;

use hyper::Method;
use openraft::error::{
    InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable,
};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, Raft, RaftNetwork, RaftNetworkFactory};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Types;
use super::http::Client;

type Outcome<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

pub struct Peers(pub Vec<String>);

pub struct Peer {
    id: u64,
    client: Client,
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, id: u64, _: &EmptyNode) -> Peer {
        Peer { id, client: Client::new(&self.0[id as usize]) }
    }
}

impl Peer {
    async fn call<T: DeserializeOwned>(
        &mut self,
        path: &str,
        request: impl Serialize,
    ) -> Outcome<T> {
        let request = serde_json::to_string(&request).map_err(|error| NetworkError::new(&error))?;
        let response = self.client.send(Method::POST, path, request).await;
        let (_, body) = response.map_err(|error| Unreachable::new(&error))?;
        let result: Result<T, RaftError<u64>> =
            serde_json::from_str(&body).map_err(|error| NetworkError::new(&error))?;
        Ok(result.map_err(|error| RemoteError::new(self.id, error))?)
    }
}

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Outcome<AppendEntriesResponse<u64>> {
        self.call("/raft/append", request).await
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> Outcome<VoteResponse<u64>> {
        self.call("/raft/vote", request).await
    }

    async fn install_snapshot(
        &mut self,
        _: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Outcome<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        Err(NetworkError::new(&io::Error::other("the store takes no snapshots")).into())
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(std::time::Duration::from_millis(50)))
    }
}

pub async fn answer(raft: &Raft<Types>, call: &str, body: &[u8]) -> serde_json::Result<String> {
    if call == "vote" {
        return serde_json::to_string(&raft.vote(serde_json::from_slice(body)?).await);
    }
    serde_json::to_string(&raft.append_entries(serde_json::from_slice(body)?).await)
}
