/**
 * Garbage collection on TiKV, with the steps described in collectGarbage.ts. It runs on an explicit call, or in
 * periodic rounds if the option `tikvHistoryMs` is set.
 *
 * Processes with the same `tikvHistoryMs` share a record in PD's etcd. The first process to update the record runs the
 * round. It saves its progress there, so that a series of short-lived programs can complete a round. Each distinct
 * `tikvHistoryMs` has its own barrier, so the longest history is kept.
 */
import { composeTimestamp, EMPTY, etcdserverpb, hex, physicalMsOf, services } from "@reefkv/wire"
import { Duration, Effect } from "effect"
import { toBytes, toText } from "../../../contract/Bytes.ts"
import { KvError } from "../../../contract/KvError.ts"
import { callEtcdUntil } from "../../../pd/pdRecords.ts"
import { keyspaceIdOf, trustedMs } from "../../history/safePoints.ts"
import { type GcState, ownPrefix, PdGc } from "../../history/tikv/PdGc.ts"
import { barrierMs } from "../../history/tikv/ReadBarriers.ts"
import type { TxnRequests } from "../../requests/TxnRequests.ts"
import { endTransactionsBefore } from "../collectGarbage.ts"

const intervalMsMax = 600_000
/**
 * The progress of a round is saved every `sliceMs`. Another process takes the round over if nothing was saved for
 * `claimMs`.
 */
const sliceMs = 1_000
const claimMs = 5_000
/**
 * The barrier for a `tikvHistoryMs` value stays for this many intervals after the last process with that value has
 * stopped.
 */
const intervalsKept = 6
const ownBarriersMax = 2_048
const ownBarrier = new RegExp(`${ownPrefix}([\\w-]+)`)

interface Round {
  /** The time, by PD's clock, before which no process may start or take over a round. */
  readonly dueMs: number
  /**
   * The progress of an unfinished round. `ts` is its safe point, and `from` is the key, in hex, up to which old locks
   * are resolved.
   */
  readonly ts?: string
  readonly from?: string
}

/** Returns a client for all keys that share the safe points: the keys of one keyspace, or of the whole cluster. */
type PartsOf = (hasOwnSafePoints: boolean) => TxnRequests

const earlier = (a: bigint, b: bigint): bigint => (a < b ? a : b)
const before = (now: bigint, ms: number): bigint => composeTimestamp(Math.max(0, physicalMsOf(now) - ms), 0)

/**
 * Returns true if a TiDB server is running, and fails if TiDB has used the cluster but is not running. TiDB collects
 * garbage for the whole cluster, with a GC life time that only it knows. Source: pd `pkg/utils/keypath`; tidb
 * `pkg/ddl/util`.
 */
const hasTidb = Effect.fnUntraced(function* (gc: PdGc, { keyspaceScope }: GcState, deadlineMs: number) {
  const root = keyspaceScope ? `/keyspaces/tidb/${keyspaceScope.keyspace?.value}/tidb` : "/tidb"
  if (yield* gc.read(`${root}/server/minstartts/`, deadlineMs, `${root}/server/minstartts0`)) return true
  const mark = `${root}/ddl/global_schema_version`
  if ((yield* gc.read(mark, deadlineMs)) === undefined) return false
  const message = `a TiDB collects the garbage of this cluster, but it does not run. If it is gone for good, delete the key ${mark} in PD's etcd`
  return yield* new KvError({ reason: "refused", message })
})

/**
 * Collects garbage for an explicit call. As on ReefKV, the call overrides the barriers of readers, but not the barriers
 * of other services.
 */
export const collectNow = Effect.fnUntraced(function* (
  parts: TxnRequests,
  partsOf: PartsOf,
  historyMs: number,
  deadlineMs: number
): Effect.fn.Return<bigint, KvError> {
  const gc = new PdGc(parts.routing)
  const state = yield* gc.state(deadlineMs)
  if (yield* hasTidb(gc, state, deadlineMs)) return state.txnSafePoint
  const now = yield* parts.timestamp(deadlineMs)
  const target = before(now, historyMs)
  const noticeMs = 1.5 * trustedMs
  let mustWait = historyMs < noticeMs
  let announced = yield* gc.announce(target, deadlineMs)
  for (let i = 0; i < ownBarriersMax && announced.ts < target; i++) {
    const name = ownBarrier.exec(announced.blocker)?.[1]
    if (name === undefined) break
    yield* gc.keep(name, target, barrierMs, deadlineMs)
    mustWait = true
    announced = yield* gc.announce(target, deadlineMs)
  }
  const ts = earlier(announced.ts, target)
  if (ts <= state.gcSafePoint) return announced.ts
  const isShared = state.keyspaceScope === undefined
  yield* endTransactionsBefore(partsOf(!isShared), ts, deadlineMs, { sparesOwnGc: isShared })
  if (mustWait) yield* parts.routing.runner.clock.sleep(Duration.millis(noticeMs))
  yield* gc.release(state, ts, deadlineMs + noticeMs)
  return announced.ts
})

/** Runs a round of garbage collection if one is due. Returns the milliseconds until the next check. */
export const collectIfDue = Effect.fnUntraced(function* (
  parts: TxnRequests,
  partsOf: PartsOf,
  historyMs: number
): Effect.fn.Return<number, KvError> {
  const { codec, pd, runner, settings } = parts.routing
  const intervalMs = Math.ceil(Math.min(intervalMsMax, historyMs / 10))
  const limit = (): number => runner.nowMs() + settings.timeoutMs
  const gc = new PdGc(parts.routing)
  const state = yield* gc.state(limit())
  const isShared = state.keyspaceScope === undefined
  // Backups leave out the keys with this prefix.
  const name = `/pd/${pd.clusterId}/reefkv/gc/${isShared ? codec.api : keyspaceIdOf(codec)}/${historyMs}`
  const found = yield* gc.read(name, limit())
  const last: Round = found ? JSON.parse(toText(found.value)) : { dueMs: 0 }
  const now = yield* parts.timestamp(limit())
  if (last.dueMs > physicalMsOf(now)) return Math.min(intervalMs, last.dueMs - physicalMsOf(now))

  const offsetMs = physicalMsOf(now) - runner.nowMs()
  let revision = found?.modRevision ?? 0
  /** Saves the round's progress with a compare-and-swap. Returns false if another process has changed the record. */
  const save = (progress: Omit<Round, "dueMs">, forMs: number): Effect.Effect<boolean, KvError> => {
    const { Compare, Compare_CompareTarget, PutRequest, TxnRequest } = etcdserverpb
    const key = toBytes(name)
    const value = toBytes(JSON.stringify({ ...progress, dueMs: Math.ceil(runner.nowMs() + offsetMs + forMs) }))
    const request = TxnRequest.create({
      compare: [
        Compare.create({
          key,
          target: Compare_CompareTarget.MOD,
          targetUnion: { case: "modRevision", value: BigInt(revision) }
        })
      ],
      success: [{ request: { case: "requestPut", value: PutRequest.create({ key, value }) } }]
    })
    return Effect.map(callEtcdUntil(pd, services.KV.methods.Txn, request, limit()), ({ header, succeeded }) => {
      revision = header?.revision ?? 0
      return succeeded
    })
  }
  if (!(yield* save(last, claimMs))) return claimMs
  const target = before(now, historyMs)
  yield* gc.keep(`history-${historyMs}`, target, intervalsKept * intervalMs, limit())
  if (!(yield* hasTidb(gc, state, limit()))) {
    // Go no further than `target`, even if the announced safe point is later, because readers may not have noticed that
    // safe point yet.
    const ts = earlier(last.ts === undefined ? (yield* gc.announce(target, limit())).ts : BigInt(last.ts), target)
    if (ts > state.gcSafePoint) {
      let from: Uint8Array | undefined = last.from === undefined ? EMPTY : Buffer.from(last.from, "hex")
      while (from !== undefined) {
        const slice = { pauseMs: runner.nowMs() + sliceMs, sparesOwnGc: isShared }
        from = yield* endTransactionsBefore(partsOf(!isShared), ts, limit() + sliceMs, { ...slice, from })
        if (from !== undefined && !(yield* save({ ts: `${ts}`, from: hex(from) }, claimMs))) return claimMs
      }
      yield* gc.release(state, ts, limit())
    }
  }
  yield* save({}, intervalMs)
  return intervalMs
})
