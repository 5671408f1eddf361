/** The reads of the transactional client that belong to no transaction. */
import { Effect } from "effect"
import { ifServed } from "../../backup/blocks.ts"
import { timeoutOf } from "../../contract/arguments.ts"
import { toKey } from "../../contract/Bytes.ts"
import type { SnapshotOptions } from "../../contract/options.ts"
import { learnAbility } from "../../servers/abilities.ts"
import { givenTimestampOf, makeCheckGiven } from "../history/checkGiven.ts"
import type { HistoryStart } from "../history/HistoryStart.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { batchGet, get, getAsync, scan } from "./effectReads.ts"
import { LaterReads, LaterTimestamp } from "./LaterReads.ts"
import { newestReader } from "./newestReader.ts"
import { OrdinaryReads } from "./OrdinaryReads.ts"
import type { ReadParts } from "./ReadParts.ts"
import { GivenTimestamp, MomentTimestamp, ofThisMoment, ReadTimestamp } from "./ReadTimestamp.ts"
import { RecordedReads, readSetOf } from "./RecordedReads.ts"
import type { Snapshot, TxnReads } from "./Snapshot.ts"
import { SnapshotReader } from "./SnapshotReader.ts"
import { StoreReader } from "./StoreReader.ts"

export const makeReads = (parts: ReadParts, clearLocks: ClearLocks, history: HistoryStart): TxnReads => {
  const { routing } = parts
  const { runner, settings } = routing
  const checkGiven = makeCheckGiven(routing, history)
  const leadMs = Effect.suspend(() => routing.pd.leadMs(runner.nowMs() + settings.timeoutMs))

  const snapshot = (options: SnapshotOptions = {}): Snapshot => {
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
    const store = new StoreReader(parts, clearLocks, ts, deadlineMs, {
      isReplicaRead,
      isStale: timestamp !== undefined
    })
    const reader = new SnapshotReader(store, readSet && new RecordedReads(readSet))
    return {
      reader,
      timestamp: timestamp === undefined ? ts.take : Effect.succeed(timestamp),
      leadMs,
      get: (key) => get(reader, key),
      getAsync: (key) => getAsync(reader, key),
      batchGet: (keys) => batchGet(reader, keys),
      scan: (range) => scan(reader, range),
      hold: (key) => {
        // Start validating the given timestamp, because the hold only takes effect after that. If it fails, the first
        // read validates again and reports the error.
        if (timestamp !== undefined && ts.held === undefined) routing.fork(Effect.ignore(ts.take))
        return store.hold(key === undefined || key.length === 0 ? undefined : toKey(key))
      }
    }
  }
  const defaultDeadlineMs = () => runner.nowMs() + settings.timeoutMs
  const readsAt = (ts: bigint) => new OrdinaryReads(parts, clearLocks, new ReadTimestamp(parts, defaultDeadlineMs, ts))

  return {
    snapshot,
    newest: newestReader(parts, () => snapshot().reader),
    readBlock: (range, timestamp, since) =>
      runner.started(() => ifServed(routing, readsAt(timestamp).block(range, since, defaultDeadlineMs()))),
    commitTsAt: (key, timestamp) =>
      runner.started(() => {
        const checked = Effect.flatMap(learnAbility(routing, "futureReadCheck", defaultDeadlineMs()), (storesCheck) =>
          storesCheck ? Effect.void : checkGiven(timestamp, defaultDeadlineMs())
        )
        return Effect.flatMap(checked, () => readsAt(timestamp).commitTsOf(key, defaultDeadlineMs()))
      })
  }
}
