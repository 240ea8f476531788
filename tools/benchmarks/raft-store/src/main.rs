//! The store as it runs in production: `raft-store NAME FOLDER HOST,HOST,HOST`. `STORE_BUG` plants a bug.

mod store;

mod platform {
    pub use openraft::TokioRuntime as Runtime;
    pub use tokio::fs;
    pub use tokio::net::{TcpListener, TcpStream};

    pub async fn sync_dir(folder: &str) -> std::io::Result<()> {
        fs::File::open(folder).await?.sync_all().await
    }

    pub async fn serve(router: axum::Router) -> std::io::Result<()> {
        axum::serve(TcpListener::bind(("0.0.0.0", crate::store::PORT)).await?, router).await
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, name, folder, hosts] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: raft-store NAME FOLDER HOST,HOST,HOST".into());
    };
    let hosts = Vec::from_iter(hosts.split(',').map(String::from));
    let id = hosts.iter().position(|host| host == name).ok_or("NAME is not among the hosts")?;
    let bug = store::Bug::named(&std::env::var("STORE_BUG").unwrap_or_default());
    store::run(id as u64, hosts, folder, bug).await
}
