/**
 * The hash by which the replicas of a region are compared at the same applied index; see command/consistency/protocol.ts.
 *
 * It covers the region's data in the data column families, and the region itself (range, epoch, peers). It does not cover
 * the `raft` family, whose records differ between replicas. Source: tikv `consistency_check`.
 */

import { crc32 } from "@reefkv/base/checksum"
import type { EngineError, ReadView } from "@reefkv/engine"
import { encode, metapb, nextKey } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { commonFamilies, type DataFamily } from "../contract/DataFamily.ts"
import { readEngine } from "../disk/readEngine.ts"
import { scanPause } from "./scanPause.ts"

/**
 * The version of the hash algorithm. Only hashes of the same version are compared, so any change to the result of
 * `RegionHash` needs a new number.
 */
export const hashMethod = 1
/** A periodic check releases its engine snapshot after this time, with or without a hash. */
export const periodicHashMsMax = 30_000

const hashBytes = 20
/** A slice of large values ends after this many bytes. */
const sliceBytesMax = 1024 * 1024
const slicePauseMs = 1
/**
 * The most time that one slice adds to `busyMs`. A slice that takes longer was probably interrupted by a pause of the
 * process.
 */
const sliceMsMax = 1_000

export interface HashTask {
  readonly region: metapb.Region
  /** An engine snapshot of the state at the index of the check. The worker closes its scope. */
  readonly view: ReadView
  readonly scope: Scope.Closeable
  /** False once a newer check has replaced this one, or the replica is gone. */
  readonly isWanted: () => boolean
  /** When to abandon the hash, on the monotonic clock. Undefined for a manual check, which has no deadline here. */
  readonly deadlineMs: number | undefined
}
export interface HashResult {
  /** Undefined if the hash was abandoned. */
  readonly hash: Uint8Array | undefined
  /** How long the hash has used the thread. */
  readonly busyMs: number
}

/**
 * Computes a region's hash, and measures the thread time that it takes. Abandons the hash after the deadline, or if it
 * is no longer wanted. During the first half of its time limit, a periodic hash pauses between slices to let requests
 * run.
 */
export const runHashTask = Effect.fnUntraced(function* (
  { deadlineMs = Number.POSITIVE_INFINITY, isWanted, region, view }: Omit<HashTask, "scope">,
  sliceEntries: number,
  dataFamilies: ReadonlyArray<DataFamily>
): Effect.fn.Return<HashResult, EngineError> {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const hash = new RegionHash(view, region, sliceEntries, dataFamilies)
  let busyMs = 0
  while (!hash.isDone) {
    const startMs = nowMs()
    if (startMs >= deadlineMs || !isWanted()) return { hash: undefined, busyMs }
    yield* readEngine(() => hash.addSlice())
    busyMs += Math.min(sliceMsMax, nowMs() - startMs)
    const mayPause = Number.isFinite(deadlineMs) && deadlineMs - startMs > periodicHashMsMax / 2
    yield* mayPause ? scanPause(hash.entries, slicePauseMs) : Effect.yieldNow
  }
  return { hash: hash.finish(), busyMs }
})

/** The hash without a time limit or pauses. */
export const hashRegion = (
  view: ReadView,
  region: metapb.Region,
  sliceEntries: number,
  dataFamilies = commonFamilies
): Effect.Effect<Uint8Array, EngineError> =>
  Effect.map(
    runHashTask({ view, region, isWanted: () => true, deadlineMs: undefined }, sliceEntries, dataFamilies),
    ({ hash }) => hash!
  )

/**
 * Computes a region's hash slice by slice. The hash has three big-endian fields: a CRC-32 of the families, lengths,
 * keys, values and region metadata (4 bytes), the number of entries (8 bytes), and their total size (8 bytes). It does
 * not depend on the engine or on `sliceEntries`.
 */
class RegionHash {
  entries = 0
  private crc = 0
  private bytes = 0
  private family = 0
  private from: Uint8Array
  private readonly lengths = new Uint8Array(9)
  private readonly lengthsView = new DataView(this.lengths.buffer)
  private readonly view: ReadView
  private readonly region: metapb.Region
  private readonly sliceEntries: number
  private readonly families: ReadonlyArray<DataFamily>

  constructor(view: ReadView, region: metapb.Region, sliceEntries: number, families: ReadonlyArray<DataFamily>) {
    this.view = view
    this.region = region
    this.sliceEntries = sliceEntries
    this.families = families
    this.from = region.startKey
  }

  get isDone(): boolean {
    return this.family === this.families.length
  }

  addSlice(): void {
    const { region, sliceEntries: limit } = this
    const entriesMax = this.entries + limit
    const bytesMax = this.bytes + sliceBytesMax
    let next: Uint8Array | undefined
    this.view.scan(this.families[this.family]!, { start: this.from, end: region.endKey, limit }, (key, value) => {
      this.add(key, value)
      if (this.entries >= entriesMax || this.bytes >= bytesMax) next = nextKey(key)
      return next === undefined
    })
    if (next === undefined) this.family++
    this.from = next ?? region.startKey
  }

  private add(key: Uint8Array, value: Uint8Array): void {
    this.lengths[0] = this.family
    this.lengthsView.setUint32(1, key.length)
    this.lengthsView.setUint32(5, value.length)
    this.crc = crc32(value, crc32(key, crc32(this.lengths, this.crc)))
    this.entries += 1
    this.bytes += key.length + value.length
  }

  finish(): Uint8Array {
    const hash = new Uint8Array(hashBytes)
    const view = new DataView(hash.buffer)
    view.setUint32(0, crc32(encode(metapb.Region, this.region), this.crc))
    view.setBigUint64(4, BigInt(this.entries))
    view.setBigUint64(12, BigInt(this.bytes))
    return hash
  }
}
