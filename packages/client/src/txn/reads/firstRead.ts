/**
 * Saves the round trip for the timestamp of a snapshot or transaction. If the store of the first read runs in the same
 * process as the scheduler's leader, that read is sent as KvRead without a timestamp. The store obtains the timestamp,
 * and returns it with the data.
 *
 * Invariant: the store takes the timestamp after the call began, and before it checks its lease
 * (storage/src/txn/read.ts). The result is used only if that timestamp has become the snapshot's timestamp.
 *
 * KvRead never waits, so it may leave keys out. The ordinary commands then read those keys, which costs the store a
 * second attempt. It costs an additional round trip only if the store returned no timestamp. A first read never fails
 * the call either. It gets a part of the call's time, and then the client falls back to the scheduler and the ordinary
 * command, which succeed or report the cause.
 */
import { kvrpcpb, StoreFeature } from "@reefkv/wire"
import type { Routing } from "../../routing/makeRouting.ts"
import { pageLimitOf } from "../../scan/pages.ts"
import { plainRead, type TxnReply } from "../requests/commands.ts"
import { firstReadEndMs } from "../requests/turnWait.ts"
import { firstKeyOf, type Lookup, lookedUpIn, lookupCommand } from "./Lookup.ts"
import type { Cancel, ReadResult } from "./Reader.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

const withoutTimestamp = plainRead(0n)
const extension = {
  feature: StoreFeature.timestamp,
  declined: { regionError: undefined, value: kvrpcpb.ReadResponse.create() }
}

export const isOffered = ({ runner }: Routing, read: Lookup): boolean =>
  runner.savesRoundTrip(firstKeyOf(read), StoreFeature.timestamp)

/**
 * Sends the first read. `ts.allowsFirstRead` must be true. `done` gets undefined if the store has declined the read. The
 * timestamp may be known even then.
 */
export const sendFirstRead = (
  routing: Routing,
  ts: ReadTimestamp,
  read: Lookup,
  deadlineMs: number,
  done: (found: ReadResult | undefined) => void
): Cancel => {
  const { codec, pd, runner } = routing
  const lookup = ts.turn?.ask(read) ?? read
  const plain = lookupCommand(codec, lookup, withoutTimestamp, pageLimitOf(routing))
  // For a turn, any store obtains the timestamp.
  const command = lookup.turn === undefined ? { ...plain, extension } : plain
  const endMs = firstReadEndMs(runner.nowMs(), deadlineMs, lookup.turnWaitMs)
  ts.beginFirstRead()
  const cancel = runner.sendCancellable<TxnReply<"read">>(command, endMs, {
    onReply: ({ value }, region) => {
      ts.setFrom(value)
      ts.turn?.onReply(read, value)
      pd.onStoreTimestamp?.()
      ts.endFirstRead()
      done(value.version === ts.known ? lookedUpIn(codec, read, value, region) : undefined)
    },
    onFail: () => {
      ts.endFirstRead()
      done(undefined)
    }
  })
  return () => {
    cancel()
    ts.endFirstRead()
  }
}
