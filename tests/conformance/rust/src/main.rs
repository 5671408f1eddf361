//! Drives a running cluster through TiKV's Rust client, raw or with transactions, while regions split by themselves and
//! leaders are moved. Prints one line per group of checks and, last, `N passed, N failed`.
//!
//! `reefkv-conformance ADDRESS raw|transactions|failover [--seed N] [--keyspace NAME] [--only TEXT]`; a keyspace needs stores
//! of API version V2, transactions without one need V1. `--only` runs the groups whose name has the text.

mod bank;
mod client;
mod cluster;
mod deaths;
mod failover;
mod ledger;
mod pessimistic;
mod raw;
mod stopped;
mod suite;
mod transactions;

use std::sync::Arc;
use std::time::{Duration, Instant};

use client::Transactions;
use cluster::Cluster;
use suite::Suite;
use tikv_client::{Config, RawClient, TransactionClient};

/// From start to first answer. It takes some 50 ms; a client that retries a call gives up after seconds.
const FIRST_ANSWER_LIMIT: Duration = Duration::from_secs(4);
/// For one request. The client's own limit of 2 s is for idle machines.
const REQUEST_LIMIT: Duration = Duration::from_secs(10);

struct Options {
    address: String,
    is_raw: bool,
    is_failover: bool,
    seed: u64,
    keyspace: Option<String>,
    only: String,
}

fn options() -> Option<Options> {
    let mut given = std::env::args().skip(1);
    let address = given.next()?;
    let (is_raw, is_failover) = match given.next()?.as_str() {
        "raw" => (true, false),
        "transactions" => (false, false),
        "failover" => (false, true),
        _ => return None,
    };
    let mut options = Options { address, is_raw, is_failover, seed: 1, keyspace: None, only: String::new() };
    while let Some(flag) = given.next() {
        let value = given.next()?;
        match flag.as_str() {
            "--seed" => options.seed = value.parse().ok()?,
            "--only" => options.only = value,
            "--keyspace" => options.keyspace = Some(value),
            _ => return None,
        }
    }
    Some(options)
}

#[tokio::main]
async fn main() {
    if let [_, address, action, names @ ..] = std::env::args().collect::<Vec<_>>().as_slice() {
        if action == "ledger" {
            return ledger::run(address).await.expect("the client connects");
        }
        if action == "die" || action == "read" {
            return deaths::run(address, action == "die", names).await.expect("the transactions succeed");
        }
    }
    let Some(Options { address, is_raw, is_failover, seed, keyspace, only }) = options() else {
        eprintln!(
            "usage: reefkv-conformance ADDRESS raw|transactions|failover [--seed N] [--keyspace NAME] [--only TEXT]"
        );
        std::process::exit(2);
    };
    println!("client-rust 0.4.0, keyspace {}, seed {seed}", keyspace.as_deref().unwrap_or("none"));
    let mut config = Config::default().with_timeout(REQUEST_LIMIT);
    config.keyspace = keyspace;
    let suite = Arc::new(Suite::new(Cluster::new(&address), seed, only));
    if is_failover {
        let run = async {
            let client = TransactionClient::new_with_config(vec![address], config).await?;
            Transactions::new(suite.clone(), client).failover().await
        };
        suite.group("failover", run).await;
        std::process::exit(if suite.finish() { 0 } else { 1 });
    }
    let movement = suite.cluster.move_leaders(seed);
    let started = Instant::now();
    let result = if is_raw {
        match RawClient::new_with_config(vec![address], config).await {
            Ok(client) => {
                let first = client.get(suite.key(0)).await.map(|_| started.elapsed());
                suite.first_answer(first, FIRST_ANSWER_LIMIT);
                raw::run(&suite, &client).await;
                Ok(())
            }
            Err(error) => Err(error),
        }
    } else {
        match TransactionClient::new_with_config(vec![address], config).await {
            Ok(client) => {
                let first = client.current_timestamp().await.map(|_| started.elapsed());
                suite.first_answer(first, FIRST_ANSWER_LIMIT);
                Transactions::new(suite.clone(), client).run().await;
                Ok(())
            }
            Err(error) => Err(error),
        }
    };
    suite.no_error(result, "connect");
    let moved = movement.stop();
    let regions = suite.no_error(suite.cluster.regions(), "list the regions").map_or(0, |all| all.len());
    println!("regions at the end: {regions}, leader transfers asked: {moved}");
    std::process::exit(if suite.finish() { 0 } else { 1 });
}
