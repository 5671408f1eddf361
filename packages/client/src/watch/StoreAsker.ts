/**
 * When one region has sent a commit, asks the watch's other regions to resolve that commit's timestamp, which idle
 * regions would otherwise do only after seconds. See `notify_txn_status` in the store's ChangeFeed.ts. That request is
 * never sent to TiKV, because it crashes a TiKV store (tikv `cdc/src/service.rs`).
 */
import { cdcpb, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import { isKnownToHave } from "../servers/abilities.ts"
import type { ChangeOrder, Span } from "./ChangeOrder.ts"
import type { Registration, StoreStream, WatcherParts } from "./Registration.ts"
import { unblock } from "./unblock.ts"

const { ChangeDataRequest, TxnStatus } = cdcpb

interface AskerParts extends WatcherParts {
  readonly order: ChangeOrder
  readonly streams: ReadonlyMap<StoreId, StoreStream>
  readonly registered: ReadonlyMap<Span, Registration>
  readonly isOnDemand: boolean
  readonly fork: (effect: Effect.Effect<void>) => void
}

export class StoreAsker {
  private readonly parts: AskerParts
  private isUnblocking = false
  private demandedTs = 0n
  private urgentTs = 0n

  constructor(parts: AskerParts) {
    this.parts = parts
  }

  /** Tells the store to send only commits on this stream. Call this before the stream's first registration. */
  greet(stream: StoreStream): void {
    const { isOnDemand, routing } = this.parts
    if (isKnownToHave(routing, "resolveOnRequest"))
      notify(stream, isOnDemand ? [TxnStatus.create({ isRolledBack: true })] : [])
  }

  demand(ts: bigint, isUrgent: boolean): void {
    if (isUrgent) this.urgentTs = ts
    if (ts > this.demandedTs) this.demandedTs = ts
    this.askOthers()
  }

  askOthers(): void {
    const { clearLocks, fork, isOnDemand, onLongWait, order, registered, routing, streams } = this.parts
    const awaitedTs = isOnDemand ? order.reachable(this.demandedTs) : order.awaitedTs
    if (awaitedTs === undefined || awaitedTs <= order.orderedTs || !isKnownToHave(routing, "resolveOnRequest")) return
    for (const stream of streams.values()) {
      let lowestTs = awaitedTs
      let isWanted = false
      for (const { resolvedTs, sentTs } of stream.registrations.values()) {
        if (resolvedTs < lowestTs) lowestTs = resolvedTs
        if (resolvedTs < awaitedTs && sentTs < awaitedTs) isWanted = true
      }
      // Ask a store again only after it has resolved the timestamp of the previous request.
      if (isWanted && lowestTs >= stream.askedTs) ask(stream, awaitedTs, this.urgentTs)
    }
    if (this.isUnblocking) return
    this.isUnblocking = true
    const unblocked = unblock({
      routing,
      ranges: () => this.spansBelow(awaitedTs).map(({ range }) => range),
      onLongWait,
      clearLocks: (range) => clearLocks(range, awaitedTs),
      offer: (schedulerTs) => {
        const behind = this.spansBelow(awaitedTs).flatMap((span) => registered.get(span)?.stream ?? [])
        for (const stream of new Set(behind)) ask(stream, awaitedTs, schedulerTs)
      }
    })
    fork(
      Effect.map(unblocked, () => {
        this.isUnblocking = false
        this.askOthers()
      })
    )
  }

  private spansBelow(ts: bigint): ReadonlyArray<Span> {
    const { order } = this.parts
    return order.orderedTs >= order.reachable(ts) ? [] : order.spans.filter(({ resolvedTs }) => resolvedTs < ts)
  }
}

const ask = (stream: StoreStream, ts: bigint, schedulerTs = 0n): void => {
  if (ts > stream.askedTs) stream.askedTs = ts
  notify(stream, [TxnStatus.create({ commitTs: ts, startTs: schedulerTs })])
}

const notify = ({ requests }: StoreStream, txnStatus: Array<cdcpb.TxnStatus>): void =>
  void requests.write(ChangeDataRequest.create({ request: { case: "notifyTxnStatus", value: { txnStatus } } }))
