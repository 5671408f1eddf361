/**
 * Checks the locks and versions that transactions leave in the stores. A client may not notice these faults:
 *
 * - A transaction has one commit timestamp. A second one means that a late request has committed it again.
 * - A transaction that has committed in one phase has no prewritten lock, because its client does not remove any.
 *
 * Neither holds for a key after `KvDeleteRange`, which erases the version by which a store recognizes a late request.
 *
 * The checks begin with the first step of a transaction, because raw workloads use the same column families.
 */
import type { Checker, Cluster } from "@reefkv/sim"
import type { TransactionStep } from "@reefkv/storage"
import { decodeStoredLock, decodeWrite } from "@reefkv/storage/testing"
import { encodeMemcomparable, mapKey, printable, timestampOf } from "@reefkv/wire"

/** The interval of the checks. It is shorter than the life of most versions, and much shorter than that of a lock. */
const lookEveryMs = 500
const keyBytesShown = 24
const timestampBytes = 8

export class TransactionRecords implements Checker {
  private readonly cluster: Cluster
  private readonly commitTsOf = new Map<bigint, bigint>()
  /** When each one-phase commit was answered, by its start timestamp. */
  private readonly onePhaseMs = new Map<bigint, number>()
  /** The transactions that have had a second phase. A late one-phase request is answered as if it had committed them. */
  private readonly inTwoPhases = new Set<bigint>()
  /** The stored forms of the keys that a range deletion may have erased. */
  private readonly erased = new Set<string>()
  private hasTransactions = false

  constructor(cluster: Cluster) {
    this.cluster = cluster
    cluster.checkers.push(this)
    cluster.world.repeat(
      () => lookEveryMs,
      () => this.check()
    )
  }

  onTransactionStep({ elapsedMs, isOnePhase, startTs, step }: TransactionStep): void {
    const { nowMs } = this.cluster.world
    this.hasTransactions = true
    if (step === "commit" || step === "resolve") {
      this.inTwoPhases.add(startTs)
      // A late one-phase request that has waited for this step can be answered before it.
      if ((this.onePhaseMs.get(startTs) ?? Number.NEGATIVE_INFINITY) >= nowMs - elapsedMs)
        this.onePhaseMs.delete(startTs)
    }
    if (!isOnePhase || this.inTwoPhases.has(startTs)) return
    if (!this.onePhaseMs.has(startTs)) this.onePhaseMs.set(startTs, nowMs)
  }

  /** Must be called before a range deletion of `key` is sent. */
  onRangeDeletion(key: string): void {
    this.erased.add(storedKeyOf(key))
  }

  check(): void {
    if (!this.hasTransactions) return
    const { world } = this.cluster
    scanLeaders(this.cluster, "write", (key, bytes) => {
      const { startTs, type } = decodeWrite(bytes)
      if (type === "rollback" || this.erased.has(mapKey(key.subarray(0, -timestampBytes)))) return
      const commitTs = timestampOf(key)
      const known = this.commitTsOf.get(startTs) ?? commitTs
      if (known !== commitTs) world.fail(`transaction ${startTs} has committed twice, at ${known} and at ${commitTs}`)
      this.commitTsOf.set(startTs, commitTs)
    })
    scanLeaders(this.cluster, "lock", (key, bytes) => {
      const lock = decodeStoredLock(bytes)
      if (lock.type === "shared" || lock.type === "pessimistic" || this.erased.has(mapKey(key))) return
      if (world.nowMs - (this.onePhaseMs.get(lock.startTs) ?? world.nowMs) < lookEveryMs) return
      world.fail(`transaction ${lock.startTs} has committed in one phase, but has a lock on ${shown(key)}`)
    })
  }
}

/** Describes a lock that one of the keys still has; undefined if there is none. */
export const whyLocked = (cluster: Cluster, keys: ReadonlyArray<string>): string | undefined => {
  const wanted = new Set(keys.map(storedKeyOf))
  let why: string | undefined
  scanLeaders(cluster, "lock", (key) => {
    if (wanted.has(mapKey(key))) why ??= `${shown(key)} is locked`
  })
  return why
}

const storedKeyOf = (key: string): string => mapKey(encodeMemcomparable(new TextEncoder().encode(key)))

const shown = (key: Uint8Array): string => printable(key.subarray(0, keyBytesShown))

/** Visits the entries of each region on its leader, unless that leader has not applied its whole log. */
const scanLeaders = (cluster: Cluster, cf: "lock" | "write", visit: (key: Uint8Array, value: Uint8Array) => void) => {
  for (const { id } of cluster.knownRegions()) {
    const leader = cluster.leaderOf(id)
    if (leader === undefined || leader.store.disk.readsFail) continue
    const { appliedIndex, lastIndex, region } = leader.status
    if (appliedIndex < lastIndex) continue
    const range = { start: region.startKey, end: region.endKey, limit: Number.MAX_SAFE_INTEGER }
    leader.store.running?.engine.latest.scan(cf, range, visit)
  }
}
