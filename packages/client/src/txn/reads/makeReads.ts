/** The reads of the transactional client that belong to no transaction. */
import { mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { ifServed } from "../../backup/blocks.ts"
import { keyItems, timeoutOf } from "../../contract/arguments.ts"
import { checkedKey, toKey } from "../../contract/Bytes.ts"
import { learnAbility } from "../../servers/abilities.ts"
import { givenTimestampOf, makeCheckGiven } from "../history/checkGiven.ts"
import type { HistoryStart } from "../history/HistoryStart.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { plainRead } from "../requests/commands.ts"
import { DirectReads } from "./DirectReads.ts"
import { LaterReads, LaterTimestamp } from "./LaterReads.ts"
import { lookUpNow } from "./Lookup.ts"
import type { ReadParts } from "./ReadParts.ts"
import { GivenTimestamp, MomentTimestamp, ofThisMoment, ReadTimestamp } from "./ReadTimestamp.ts"
import { RecordedReads, readSetOf } from "./RecordedReads.ts"
import type { TxnReads } from "./Snapshot.ts"
import { SnapshotReads } from "./SnapshotReads.ts"

export const makeReads = (parts: ReadParts, clearLocks: ClearLocks, history: HistoryStart): TxnReads => {
  const { routing } = parts
  const { runner, settings } = routing
  const checkGiven = makeCheckGiven(routing, history)
  const newest = plainRead(TIMESTAMP_MAX)
  const leadMs = Effect.suspend(() => routing.pd.leadMs(runner.nowMs() + settings.timeoutMs))

  return {
    snapshot: (options = {}) => {
      const deadlineMs = () => runner.nowMs() + timeoutOf(options, settings.timeoutMs)
      const { fromReplicas: isReplicaRead = false } = options
      const timestamp = givenTimestampOf(options.timestamp)
      const readSet = readSetOf(options)
      const ts =
        timestamp !== undefined
          ? new GivenTimestamp(parts, deadlineMs, timestamp, () => checkGiven(timestamp, deadlineMs()))
          : readSet instanceof LaterReads
            ? new LaterTimestamp(parts, deadlineMs, readSet)
            : new (ofThisMoment in options ? MomentTimestamp : ReadTimestamp)(parts, deadlineMs)
      const how = { isReplicaRead, isStale: timestamp !== undefined }
      const reads =
        readSet === undefined
          ? new SnapshotReads(parts, clearLocks, ts, deadlineMs, how)
          : new RecordedReads(readSet, parts, clearLocks, ts, deadlineMs, how)
      return {
        timestamp: timestamp === undefined ? ts.take : Effect.succeed(timestamp),
        leadMs,
        get: (key) => runner.started(() => reads.get(toKey(key))),
        getAsync: async (key) => reads.getAsync(toKey(key)),
        getNow: (key) => {
          runner.check()
          return reads.getNow(checkedKey(key))
        },
        batchGet: (keys) =>
          runner.started(() => {
            const items = keyItems(keys)
            return Effect.map(reads.batchGet(items), (found) => items.map(({ key }) => found.get(mapKey(key))))
          }),
        scan: (range = {}) => reads.scan(range),
        hold: (key) => {
          // Start validating the given timestamp, because the hold only takes effect after that. If it fails, the first
          // read validates again and reports the error.
          if (timestamp !== undefined && ts.held === undefined) routing.fork(Effect.ignore(ts.take))
          return reads.hold(key === undefined || key.length === 0 ? undefined : toKey(key))
        },
        direct: new DirectReads(runner, () => reads)
      }
    },
    newestNow: (key) => {
      runner.check()
      if (parts.timestamps.needsScheduler) return undefined
      const values = lookUpNow(routing, { keys: [key] }, newest)?.values
      return values?.length === 1 ? { value: values[0] } : undefined
    },
    readBlock: (range, timestamp, since) =>
      runner.started(() => {
        const deadlineMs = () => runner.nowMs() + settings.timeoutMs
        const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
        return ifServed(routing, new SnapshotReads(parts, clearLocks, ts, deadlineMs).block(range, since))
      }),
    commitTsAt: (key, timestamp) =>
      runner.started(() => {
        const deadlineMs = () => runner.nowMs() + settings.timeoutMs
        const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
        const checked = Effect.flatMap(learnAbility(routing, "futureReadCheck", deadlineMs()), (storesCheck) =>
          storesCheck ? Effect.void : checkGiven(timestamp, deadlineMs())
        )
        return Effect.flatMap(checked, () => new SnapshotReads(parts, clearLocks, ts, deadlineMs).commitTsOf(key))
      })
  }
}
