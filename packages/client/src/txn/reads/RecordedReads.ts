/** A snapshot reader whose read set has every result that the reader has returned. */
import { concatBytes, mapKey, nextKey, slabCopy } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import type { SnapshotOptions } from "../../contract/options.ts"
import { hasEnded } from "../contract/txnErrors.ts"
import type { LookedUp, Lookup } from "./Lookup.ts"
import { readOf, type ScannedPage } from "./pagedScan.ts"
import { type Absence, type CountRead, ReadSet } from "./ReadSet.ts"
import { SnapshotReads } from "./SnapshotReads.ts"

const recordInto = Symbol("recordInto")
type RecordingOptions = SnapshotOptions & { readonly [recordInto]?: ReadSet }

/** The options of a snapshot that adds all its reads to `readSet`. For the packages of ReefKV only. */
export const recording = (readSet: ReadSet, options?: SnapshotOptions): SnapshotOptions => {
  const all: RecordingOptions = { ...options, [recordInto]: readSet }
  return all
}
export const readSetOf = (options: RecordingOptions): ReadSet | undefined => options[recordInto]

/** The most lookups whose results wait to be added to the read set. Each keeps its reply in memory. */
const deferredMax = 16

export class RecordedReads extends SnapshotReads {
  private set: ReadSet | undefined
  /** Lookups that are added when the read set is needed. A short transaction that only reads never pays for that. */
  private deferred: Array<readonly [Lookup, LookedUp]> = []
  private openReads = 0
  private onSettled: (() => void) | undefined
  private isClosed = false

  /** Without `readSet`, the reader creates its own set when that is first needed. */
  constructor(readSet: ReadSet | undefined, ...others: ConstructorParameters<typeof SnapshotReads>) {
    super(...others)
    this.set = readSet
  }

  get readSet(): ReadSet {
    if (this.set !== undefined) return this.set
    this.set = new ReadSet()
    for (const [lookup, found] of this.deferred) this.addLookup(lookup, found)
    this.deferred = []
    return this.set
  }

  /** True if no read is in flight. */
  get isSettled(): boolean {
    return this.openReads === 0
  }

  /**
   * Stops further scanning, so that a scan that needs another page fails. Call this before the read set is validated.
   */
  close(): void {
    this.isClosed = true
  }

  /**
   * Calls `close`, and waits for the reads that the program started without awaiting them, because their results can
   * still reach the program. The deadlines of the reads bound this wait.
   */
  settle(): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.close()
      if (this.isSettled) resume(Effect.void)
      else this.onSettled = () => resume(Effect.void)
    })
  }

  override get(key: Uint8Array): Effect.Effect<Uint8Array | undefined, KvError> {
    return this.counted(
      Effect.map(super.get(key), (value) => {
        this.readSet.addKey(key, value)
        return value
      })
    )
  }

  override async getAsync(key: Uint8Array, deadlineMs?: number): Promise<Uint8Array | undefined> {
    this.openReads++
    try {
      const value = await super.getAsync(key, deadlineMs)
      this.readSet.addKey(key, value)
      return value
    } finally {
      this.endRead()
    }
  }

  override batchGet(items: ReadonlyArray<KeyItem>): Effect.Effect<ReadonlyMap<string, Uint8Array>, KvError> {
    return this.counted(
      Effect.map(super.batchGet(items), (found) => {
        for (const { key } of items) this.readSet.addKey(key, found.get(mapKey(key)))
        return found
      })
    )
  }

  override lookUpNow(lookup: Lookup): LookedUp | undefined {
    return this.isClosed ? undefined : super.lookUpNow(lookup)
  }

  override maySend(lookup: Lookup): boolean {
    return !this.isClosed && super.maySend(lookup)
  }

  override send(lookup: Lookup, done: (found: LookedUp | undefined) => void, onFail: (error: KvError) => void): void {
    const ending =
      <A>(use: (result: A) => void) =>
      (result: A): void => {
        use(result)
        this.endRead()
      }
    this.openReads++
    super.send(lookup, ending(done), ending(onFail))
  }

  protected override accept(lookup: Lookup, answer: LookedUp | undefined): LookedUp | undefined {
    const found = super.accept(lookup, answer)
    if (found === undefined) return undefined
    if (this.set === undefined && this.isInProcess && this.deferred.length < deferredMax) {
      // Copy the keys, which can be the program's own bytes. Nothing may change a result.
      this.deferred.push([{ ...lookup, keys: lookup.keys.map((key) => slabCopy(key)) }, found])
    } else this.addLookup(lookup, found)
    return found
  }

  private addLookup({ keys, page, rowPrefix }: Lookup, found: LookedUp): void {
    if (page !== undefined) {
      const { limit, range, reverse } = page
      this.onPage({
        range: readOf(range, found.rest, reverse),
        entries: found.entries,
        lastKey: found.page.copyOfKey(limit - 1),
        scanStart: range.start,
        reverse,
        keysOnly: false,
        writes: undefined
      })
    }
    const { values } = found
    for (let i = 0; i < values.length; i++) {
      const key =
        keys[i] ?? concatBytes(rowPrefix!, page === undefined ? values[0]! : found.page.value(i - keys.length))
      this.readSet.addKey(key, values[i])
    }
  }

  override relyOn(name: string, absence: Absence): void {
    if (this.isClosed) throw hasEnded()
    this.readSet.addAbsence(name, absence)
  }

  protected override onCount(read: CountRead): void {
    this.readSet.addCount(read)
  }

  protected override scanStep<A>(step: Effect.Effect<A, KvError>): Effect.Effect<A, KvError> {
    return this.isClosed ? Effect.fail(hasEnded()) : this.counted(step)
  }

  protected override onPage({ lastKey, range, writes, ...page }: ScannedPage): void {
    const { end, start } = range
    // If the scan reached its limit, record the range only up to its last entry. Keys beyond that cannot change the
    // result.
    const seen =
      lastKey === undefined ? range : page.reverse ? { start: lastKey, end } : { start, end: nextKey(lastKey) }
    this.readSet.addRange({ ...page, range: seen, buffered: writes?.mark })
  }

  private counted<A>(read: Effect.Effect<A, KvError>): Effect.Effect<A, KvError> {
    return Effect.acquireUseRelease(
      Effect.sync(() => this.openReads++),
      () => read,
      () => Effect.sync(() => this.endRead())
    )
  }

  private endRead(): void {
    if (--this.openReads === 0) this.onSettled?.()
  }
}
