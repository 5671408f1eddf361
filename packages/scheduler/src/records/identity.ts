/** The random ids of the cluster and of this member. They are the first records that a scheduler writes. */
import type { ClusterId, MemberId } from "@reefkv/wire"
import { Effect, Random } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import { defaultSchedulerConfig } from "../config/SchedulerConfig.ts"
import type { CommandLog, Persisted } from "./persist.ts"

/**
 * Generates a random id for a cluster or a member, with as many bits as PD's ids. The id is always odd. It is therefore
 * never 0, and code that wrongly converts it to a JavaScript number changes it visibly.
 */
const randomId = (bits: number) => Effect.map(Random.next, (double) => BigInt(Math.floor(double * 2 ** bits)) | 1n)
/** As in PD, cluster ids are below 2^63: clients may store them in signed integers. */
const clusterIdBits = 63
const memberIdBits = 64

export const randomClusterId: Effect.Effect<ClusterId> = /* @__PURE__ */ randomId(clusterIdBits)

export interface Identity {
  readonly clusterId: ClusterId
  readonly memberId: MemberId
}

/** How far the timestamps of a scheduler whose data was lost may have been ahead of its clock. */
const timestampLeadMs = defaultSchedulerConfig.tsoSaveIntervalMs

/**
 * Writes the first records of a scheduler that replaces the lost scheduler of an existing cluster. The rest of the
 * state returns by itself: stores register again when they start, and leaders report their regions.
 *
 * The last id of the lost scheduler is unknown, so new ids begin at the current Unix time in milliseconds. That is
 * above all earlier ids, even after an earlier recovery, as long as a cluster uses fewer than 1,000 ids a second on
 * average.
 */
export const takeOver = Effect.fnUntraced(function* (log: CommandLog, clusterId: ClusterId, nowUnixMs: number) {
  const nowMs = Math.floor(nowUnixMs)
  yield* log.write(
    [
      { type: "identity", clusterId, memberId: yield* randomId(memberIdBits) },
      { type: "takeOver" },
      // The cluster has served, but has lost its marks of a continuous backup. It must start like a salvaged database.
      { type: "record", key: "backup/served", value: Buffer.from("salvaged") },
      { type: "idWindow", end: nowMs },
      { type: "tsoWindow", untilMs: nowMs + timestampLeadMs }
    ],
    { sync: true }
  )
})

/**
 * Moves the reserved windows of ids and timestamps above all that may have been allocated, as `takeOver` does. Used
 * when the records may lack their last writes.
 */
export const skipLostWindows = Effect.fnUntraced(function* (log: CommandLog, nowUnixMs: number) {
  const nowMs = Math.floor(nowUnixMs)
  const { idWindowEnd, time, tsoWindowMs } = yield* log.load
  const ownMs = nowMs + Math.max(0, time?.aheadMs ?? 0)
  yield* log.write(
    [
      { type: "idWindow", end: Math.max(idWindowEnd, nowMs) },
      { type: "tsoWindow", untilMs: Math.max(tsoWindowMs, ownMs) + timestampLeadMs }
    ],
    { sync: true }
  )
})

/** Fails if the data is not a scheduler's, or if it belongs to a cluster other than `wanted`. */
export const checkIdentity = Effect.fnUntraced(function* (
  persisted: Pick<Persisted, "clusterId" | "foreign">,
  wanted?: ClusterId
): Effect.fn.Return<void, SchedulerError> {
  if (persisted.foreign) {
    return yield* schedulerError(
      "refused",
      "the data directory holds data that no scheduler wrote, such as a store's: give the scheduler a directory of its own"
    )
  }
  if (wanted !== undefined && persisted.clusterId !== undefined && wanted !== persisted.clusterId) {
    return yield* schedulerError(
      "clusterMismatch",
      `the data belongs to cluster ${persisted.clusterId}, not ${wanted}: start with its own data, or with none`
    )
  }
})

export const identify = Effect.fnUntraced(function* (
  log: CommandLog,
  persisted: Persisted,
  wanted?: ClusterId
): Effect.fn.Return<Identity, SchedulerError> {
  yield* checkIdentity(persisted, wanted)
  const clusterId: ClusterId = persisted.clusterId ?? wanted ?? (yield* randomClusterId)
  const memberId = persisted.memberId ?? (yield* randomId(memberIdBits))
  if (persisted.clusterId === undefined || persisted.memberId === undefined) {
    yield* log.write([{ type: "identity", clusterId, memberId }], { sync: true })
  }
  return { clusterId, memberId }
})
