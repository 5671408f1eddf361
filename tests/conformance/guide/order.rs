use tikv_client::{Error, TransactionClient};

/// A client of an empty cluster.
async fn connect() -> Result<TransactionClient, Error> {
    let address = std::env::var("REEFKV_PD").expect("start the tests with `reefkv start -- cargo test`");
    let client = TransactionClient::new(vec![address]).await?;
    client.unsafe_destroy_range(vec![0]..vec![255]).await?;
    Ok(client)
}

#[tokio::test]
async fn order_is_stored() -> Result<(), Error> {
    let client = connect().await?;
    let mut order = client.begin_optimistic().await?;
    order.put("order/1".to_owned(), "tea").await?;
    order.commit().await?;
    let mut later = client.begin_optimistic().await?;
    assert_eq!(later.get("order/1".to_owned()).await?, Some(b"tea".to_vec()));
    later.rollback().await
}
