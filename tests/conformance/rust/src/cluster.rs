//! The scheduler's HTTP interface: the list of regions, and leaders that are moved while a suite runs.

use std::io::{Error, Read, Result, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

const MOVE_EVERY: Duration = Duration::from_millis(400);

#[derive(Clone)]
pub struct Cluster {
    address: String,
}

pub struct Region {
    id: u64,
    leader: u64,
    stores: Vec<u64>,
    start_key: Vec<u8>,
}

impl Cluster {
    pub fn new(address: &str) -> Cluster {
        Cluster { address: address.to_owned() }
    }

    pub fn regions(&self) -> Result<Vec<Region>> {
        let answer = self.call("GET", "regions", "")?;
        let number = |value: &Value| value.as_u64().unwrap_or(0);
        let regions = answer["regions"].as_array().into_iter().flatten().map(|region| Region {
            id: number(&region["id"]),
            leader: number(&region["leader"]["store_id"]),
            stores: region["peers"].as_array().into_iter().flatten().map(|peer| number(&peer["store_id"])).collect(),
            start_key: from_hex(region["start_key"].as_str().unwrap_or("")),
        });
        Ok(regions.collect())
    }

    /// Whether a region begins behind `from` and before `to`, which are raw keys without a keyspace.
    pub fn has_border(&self, from: &[u8], to: &[u8]) -> Result<bool> {
        let regions = self.regions()?;
        Ok(regions.iter().any(|region| region.start_key.as_slice() > from && region.start_key.as_slice() < to))
    }

    /// Asks the scheduler to hand a region's leadership to another of its peers, again and again, until stopped.
    pub fn move_leaders(&self, seed: u64) -> Movement {
        let cluster = self.clone();
        let is_over = Arc::new(AtomicBool::new(false));
        let flag = is_over.clone();
        let moved = spawn(move || {
            let mut random = StdRng::seed_from_u64(seed);
            let mut moved = 0;
            while !flag.load(Relaxed) {
                sleep(MOVE_EVERY);
                moved += u32::from(cluster.move_leader(&mut random).is_ok());
            }
            moved
        });
        Movement { is_over, moved }
    }

    fn move_leader(&self, random: &mut StdRng) -> Result<()> {
        let regions = self.regions()?;
        let region = regions.choose(random).ok_or_else(|| Error::other("no regions"))?;
        let others: Vec<_> = region.stores.iter().filter(|store| **store != region.leader).collect();
        let target = others.choose(random).ok_or_else(|| Error::other("no other peer"))?;
        let body = json!({ "name": "transfer-leader", "region_id": region.id, "to_store_id": target });
        self.call("POST", "operators", &body.to_string()).map(|_| ())
    }

    fn call(&self, method: &str, path: &str, body: &str) -> Result<Value> {
        let mut connection = TcpStream::connect(&self.address)?;
        let (host, length) = (&self.address, body.len());
        write!(
            connection,
            "{method} /pd/api/v1/{path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
        )?;
        let mut answer = String::new();
        connection.read_to_string(&mut answer)?;
        let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(|| Error::other("no HTTP response"))?;
        if !head.starts_with("HTTP/1.1 200") {
            return Err(Error::other(format!("{path}: {answer}")));
        }
        Ok(serde_json::from_str(body)?)
    }
}

pub struct Movement {
    is_over: Arc<AtomicBool>,
    moved: JoinHandle<u32>,
}

impl Movement {
    /// Returns how many transfers the scheduler accepted.
    pub fn stop(self) -> u32 {
        self.is_over.store(true, Relaxed);
        self.moved.join().unwrap_or(0)
    }
}

fn from_hex(text: &str) -> Vec<u8> {
    let digits = |at: usize| text.get(at..at + 2).and_then(|pair| u8::from_str_radix(pair, 16).ok());
    (0..text.len()).step_by(2).filter_map(digits).collect()
}
