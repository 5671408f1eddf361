//! Writes while the node of the leader is killed; see ../../failover.ts.

use std::io;
use std::time::{Duration, Instant};

use tikv_client::Result;

use crate::client::Transactions;

const WRITES_AROUND: usize = 20;
const PAUSE_LIMIT: Duration = Duration::from_secs(60);

impl Transactions {
    pub async fn failover(&self) -> Result<()> {
        let suite = &self.suite;
        let killed = std::thread::spawn(|| io::copy(&mut io::stdin(), &mut io::sink()));
        let (mut written, mut after, mut failures) = (0, 0, 0);
        let (mut longest, mut last) = (Duration::ZERO, Instant::now());
        while after < WRITES_AROUND && last.elapsed() < PAUSE_LIMIT {
            tokio::time::sleep(Duration::from_millis(10)).await;
            let is_after = killed.is_finished();
            if self.put([(suite.key(written), suite.value(written))]).await.is_err() {
                failures += 1;
                continue;
            }
            written += 1;
            if written == WRITES_AROUND {
                println!("ready");
            } else if written > WRITES_AROUND {
                longest = longest.max(last.elapsed());
            }
            last = Instant::now();
            after += usize::from(is_after);
        }
        suite.check(after == WRITES_AROUND, || format!("no write for {PAUSE_LIMIT:?}"));
        println!("pause {} ms, failed transactions: {failures}", longest.as_millis());
        let mut snapshot = self.now().await?;
        for i in 0..written {
            suite.equal(snapshot.get(suite.key(i)).await?, Some(suite.value(i)), format!("write {i}"));
        }
        Ok(())
    }
}
