/**
 * Finds the highest keyspace id and commit timestamp of a store, and adds them to its registration and its heartbeats. A
 * scheduler that has lost records needs them (witnessedKeyspaces.ts and witnessedTimestamps.ts of the scheduler).
 *
 * A report costs a few seeks. It uses only the keys and records that 0.14 writes too.
 */
import { type SchedulerClientService, visitUnappliedWrites } from "@reefkv/core"
import type { EngineService, RaftLogService } from "@reefkv/engine"
import { readSavedTime } from "@reefkv/scheduler"
import { isStoredChange, readNewestCommit } from "@reefkv/storage"
import {
  type ApiVersion,
  KEYSPACE_ID_MAX,
  keyspaceEnd,
  keyspacePrefix,
  messageOf,
  type metapb,
  physicalMsOf,
  splitKeyspace,
  TIMESTAMP_BYTES,
  timestampOf
} from "@reefkv/wire"
import { Effect } from "effect"

/**
 * A commit that is further than this beyond the store's saved time is not reported. A client has made its timestamp up,
 * and a scheduler that followed it would make all keys with a TTL expire.
 */
const commitAheadMsMax = 86_400_000

/** Where a keyspace has keys. A transaction's value in `default` always has a lock or a version too. */
const places = [
  ["default", "raw"],
  ["write", "txn"],
  ["lock", "txn"]
] as const

/** Yields undefined if the store cannot read its data. */
export type UsageMeter = Effect.Effect<metapb.StoreUsage | undefined>

/** Call it before the store starts, because it reads the Raft log's unapplied entries. */
export const makeUsageMeter = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  apiVersion: ApiVersion
): Effect.fn.Return<UsageMeter> {
  let highestKeyspaceId = 0
  let unappliedCommitMs = 0
  let hasWarned = false
  // A failed read only leaves the report out. The store's own reads and checks decide what the damage means.
  const attempt = <A>(read: () => A): Effect.Effect<A | undefined> =>
    Effect.catch(Effect.try(read), ({ cause }) => {
      if (hasWarned) return Effect.undefined
      hasWarned = true
      const text = `the store cannot report its highest keyspace id and timestamp: ${messageOf(cause)}`
      return Effect.as(Effect.logWarning(text), undefined)
    })
  // The memcomparable form of a key begins with the key's first eight bytes, which include the keyspace id.
  const onKey = (stored: Uint8Array): void => {
    highestKeyspaceId = Math.max(highestKeyspaceId, splitKeyspace(stored)?.keyspaceId ?? 0)
  }
  const findKeyspaces = (): void => {
    for (const [cf, mode] of places) {
      if (highestKeyspaceId === KEYSPACE_ID_MAX) return
      const range = { start: keyspacePrefix(mode, highestKeyspaceId + 1), end: keyspaceEnd(mode, KEYSPACE_ID_MAX) }
      engine.latest.scan(cf, { ...range, limit: 1, reverse: true, keyOnly: true }, onKey)
    }
  }

  yield* attempt(() =>
    visitUnappliedWrites(engine, raftLog, (write) => {
      if (write.type !== "put") return
      if (apiVersion === "V2") onKey(write.key)
      if (write.cf !== "write" || write.key.length <= TIMESTAMP_BYTES || !isStoredChange(write.value)) return
      unappliedCommitMs = Math.max(unappliedCommitMs, physicalMsOf(timestampOf(write.key)))
    })
  )

  return Effect.flatMap(readSavedTime(engine), (savedMs) =>
    attempt(() => {
      if (apiVersion === "V2") findKeyspaces()
      const commitsMs = [unappliedCommitMs, physicalMsOf(readNewestCommit(engine) ?? 0n)]
      const plausible = commitsMs.filter((ms) => savedMs !== undefined && ms <= savedMs + commitAheadMsMax)
      return { highestKeyspaceId, newestCommitMs: Math.max(0, ...plausible), savedTimeMs: Math.max(0, savedMs ?? 0) }
    })
  )
})

export const withUsage = (scheduler: SchedulerClientService, meter: UsageMeter): SchedulerClientService => ({
  ...scheduler,
  putStore: (store) =>
    Effect.flatMap(meter, (usage) => scheduler.putStore({ ...store, run: store.run && { ...store.run, usage } })),
  storeHeartbeat: (stats) =>
    Effect.flatMap(meter, (usage) => scheduler.storeHeartbeat({ ...stats, run: stats.run && { ...stats.run, usage } }))
})
