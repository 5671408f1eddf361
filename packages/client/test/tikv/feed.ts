/** TiKV's change feed. */
import type { cdcpb } from "@reefkv/wire"
import type { Behaviour, OnStream } from "./Behaviour.ts"

export const feed: Behaviour = (tikv) => {
  const onFeed: OnStream<cdcpb.ChangeDataRequest, cdcpb.ChangeDataEvent> = (client, open) => {
    const store = open(client)
    return {
      ...store,
      write: (request) => {
        // Source: tikv `components/cdc/src/service.rs`, `handle_request`.
        if (request.request?.case === "notifyTxnStatus") throw tikv.forbid("notify_txn_status ends a TiKV store")
        store.write(request)
      }
    }
  }
  return { streams: { EventFeed: onFeed, EventFeedV2: onFeed } }
}
