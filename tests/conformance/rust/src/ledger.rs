//! The Rust client's writer for the ledger. ../../LedgerWriter.ts describes the orders and the answers. It keeps the
//! client's default retries, as most programs do.

use tikv_client::{CheckLevel, Config, Error, Result, TransactionClient, TransactionOptions};

pub async fn run(address: &str) -> Result<()> {
    let client =
        TransactionClient::new_with_config(vec![address], Config::default().with_timeout(crate::REQUEST_LIMIT)).await?;
    println!("ledger ready");
    for line in std::io::stdin().lines() {
        let (client, line) = (client.clone(), line?);
        tokio::spawn(async move {
            let words: Vec<&str> = line.split(' ').collect();
            let outcome = commit(&client, words[1], words[2], words[3], &words[4..]).await;
            println!("ledger {} {}", words[0], outcome.unwrap_or_else(|error| format!("failed {error:?}")));
        });
    }
    Ok(())
}

/// An `Err` is from before the commit.
async fn commit(client: &TransactionClient, commit: &str, locking: &str, value: &str, keys: &[&str]) -> Result<String> {
    let mut options = match locking {
        "pessimistic" => TransactionOptions::new_pessimistic(),
        _ => TransactionOptions::new_optimistic(),
    };
    if commit.contains("async") {
        options = options.use_async_commit();
    }
    if commit.contains("1pc") {
        options = options.try_one_pc();
    }
    let mut txn = client.begin_with_options(options.drop_check(CheckLevel::None)).await?;
    let error = 'attempt: {
        for key in keys {
            if let Err(error) = txn.put(key.to_string(), value).await {
                break 'attempt error;
            }
        }
        match txn.commit().await {
            Ok(_) => return Ok("acknowledged".to_owned()),
            Err(error) if is_definite(&error) => error,
            Err(error) => return Ok(format!("undetermined {error:?}")),
        }
    };
    Ok(format!("failed {error:?}, rollback: {:?}", txn.rollback().await))
}

/// True if a store has rejected the transaction. `UndeterminedError` does not cover all other cases: the client returns
/// it only if it cannot connect for the commit of the primary key. A lost reply ends as a gRPC error or, after a retry, as
/// a region error. Source: `Committer` in src/transaction/transaction.rs, and src/request/plan.rs.
fn is_definite(error: &Error) -> bool {
    match error {
        Error::KeyError(_) | Error::ResolveLockError(_) | Error::OnePcFailure => true,
        Error::ExtractedErrors(all) | Error::MultipleKeyErrors(all) => all.iter().any(is_definite),
        _ => false,
    }
}
