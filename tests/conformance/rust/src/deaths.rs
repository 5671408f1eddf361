//! The Rust client's part in ../../deaths.ts. It commits with async commit, and leaves the locks.

use tikv_client::{Config, Result, TransactionClient};

use crate::client::optimistic;

pub async fn run(address: &str, dies: bool, names: &[String]) -> Result<()> {
    fail::cfg("before-commit-secondary", "return(0)").expect("the fail point has a valid action");
    let client =
        TransactionClient::new_with_config(vec![address], Config::default().with_timeout(crate::REQUEST_LIMIT)).await?;
    for name in names {
        let mut txn = client.begin_with_options(optimistic().use_async_commit()).await?;
        for key in [format!("z/{name}"), format!("a/{name}")] {
            if dies {
                txn.put(key, name.clone()).await?;
            } else {
                let value = txn.get(key.clone()).await?.unwrap_or_default();
                println!("{key}={}", String::from_utf8_lossy(&value));
            }
        }
        txn.commit().await?;
    }
    println!("committed");
    std::process::exit(0)
}
