/**
 * Finds and remembers the irregular rows of a collection, which uniqueAcrossVersions.ts defines. The writes of equal
 * definitions share one scan, which runs outside of their transactions. A remembered row is only a candidate, because it
 * can have changed since.
 */
import type { ByteStore, Entry } from "@reefkv/client/facade"
import { decodeRow, type Range, type Row, restOf, rowsOf, tuplesWith } from "@reefkv/format/internal"
import type { Background, Lifetime } from "../../background/Background.ts"
import type { OnEvent } from "../../events/events.ts"
import { PageSize } from "../../store/PageSize.ts"
import { entryPages } from "../../store/read.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { StoredShape } from "./storedShape.ts"

/** The most values that a scan remembers. If there are more, each write reads all rows. */
const irregularValuesMax = 100_000
/** Writes wait until the scan has read this many rows or bytes. Later writes use what it has found so far. */
const awaitedRowsMax = 20_000
const awaitedBytesMax = 2 ** 25
/** The most definitions whose scans are kept for an equal definition that the program creates later. */
const sharedScansMax = 256
const pageRowsMax = 512
const retryMs = 10_000

/** Returns an id for each unique value of the row that an index lookup would miss. */
export type MissedValues = (packed: Uint8Array, row: Row) => Promise<ReadonlyArray<string>>

type Holders = Map<string, Array<Uint8Array>>

/**
 * A scan is repeated when this changes: with the version, with the unique indexes, and at each step while older programs
 * are being locked out, so that the last scan has their last writes.
 */
const stageOf = ({ changes, downgradingTo, migrations, unique }: StoredShape): string =>
  JSON.stringify([migrations, unique, downgradingTo === undefined ? undefined : changes])

class Scan {
  readonly shape: StoredShape
  readonly awaited = Promise.withResolvers<void>()
  private readonly collection: string
  private readonly missed: MissedValues
  private readonly holders: Holders = new Map()
  /** The result of the scans before, which is used until this one ends. */
  private earlier: Holders | undefined
  private rest: Range | undefined
  private readonly size = new PageSize(pageRowsMax)
  private rows = 0
  private bytes = 0
  private values = 0

  constructor(collection: string, shape: StoredShape, missed: MissedValues, before: Scan | undefined) {
    this.collection = collection
    this.shape = shape
    this.missed = missed
    this.earlier = before?.earlier ?? before?.holders
    this.rest = tuplesWith(rowsOf(collection))
  }

  /** Returns the keys of the irregular rows that had the value, or undefined if there were too many to remember. */
  holdersOf(id: string): ReadonlyArray<Uint8Array> | undefined {
    if (this.values > irregularValuesMax) return undefined
    return [...(this.holders.get(id) ?? []), ...(this.earlier?.get(id) ?? [])]
  }

  /** Remembers the row if it is irregular. */
  async add(packed: Uint8Array, row: Row): Promise<void> {
    for (const id of await this.missed(packed, row)) this.remember(id, packed)
  }

  /** Reads the remaining rows. Each page has its own snapshot, so that a long scan holds back no garbage collection. */
  async run(store: ByteStore, { clock, signal }: Lifetime, isReplaced = () => false): Promise<void> {
    const { length } = rowsOf(this.collection)
    try {
      while (this.rest !== undefined && this.values <= irregularValuesMax) {
        signal.throwIfAborted()
        const [range, limit] = [this.rest, this.size.rows]
        const found: Array<Entry> = []
        for await (const entries of entryPages(store.snapshot(), range, limit, false)) found.push(...entries)
        const page = this.size.cut(found, ([, bytes]) => bytes.length)
        for (const [key, bytes] of page) {
          await this.add(key.subarray(length), decodeRow(bytes))
          this.bytes += bytes.length
        }
        const last = page.length === found.length && found.length < limit ? undefined : page.at(-1)
        this.rest = last && restOf(range, last[0])
        this.rows += page.length
        // A store in this process answers at once, so let other work run.
        await clock.pause(0, signal)
        if (this.rows < awaitedRowsMax && this.bytes < awaitedBytesMax) continue
        this.awaited.resolve()
        if (isReplaced()) return
      }
      this.earlier = undefined
    } finally {
      this.awaited.resolve()
    }
  }

  private remember(id: string, packed: Uint8Array): void {
    const known = this.holders.get(id) ?? []
    if (known.some((one) => Buffer.compare(one, packed) === 0)) return
    if (++this.values > irregularValuesMax) this.holders.clear()
    else this.holders.set(id, [...known, new Uint8Array(packed)])
  }
}

/** Holds the newest scan of equal definitions. */
interface Slot {
  scan?: Scan | undefined
}

/** Is equal for the results of a function that calls `collection` for each request. */
const textOf = ({ migrations, name, unique }: AnyCollection): string =>
  JSON.stringify([name, unique, migrations], (_, part: unknown) => (typeof part === "function" ? String(part) : part))

export class IrregularRows {
  private readonly store: ByteStore
  private readonly background: Background
  private readonly onEvent: OnEvent
  private readonly slots = new WeakMap<AnyCollection, Slot>()
  /** By `textOf`, the least recently used first. */
  private readonly shared = new Map<string, Slot>()

  constructor(store: ByteStore, background: Background, onEvent: OnEvent) {
    this.store = store
    this.background = background
    this.onEvent = onEvent
  }

  hasScan(definition: AnyCollection): boolean {
    return this.slotOf(definition).scan !== undefined
  }

  /** Returns the scan that a write uses, and starts it if necessary. */
  async forWrite(
    definition: AnyCollection,
    shape: StoredShape,
    missed: MissedValues
  ): Promise<Pick<Scan, "add" | "holdersOf">> {
    let { scan } = this.slotOf(definition)
    if (scan === undefined || (shape.changes > scan.shape.changes && stageOf(shape) !== stageOf(scan.shape))) {
      scan = this.replace(definition, shape, missed)
      this.finishInBackground(definition, scan)
    }
    await scan.awaited.promise
    return scan
  }

  /** Scans all rows again. A collection that has become small needs no scan, and passes no `missed`. */
  async refresh(definition: AnyCollection, shape: StoredShape, missed: MissedValues | undefined): Promise<void> {
    if (missed === undefined) {
      this.slotOf(definition).scan = undefined
      return
    }
    const scan = this.replace(definition, shape, missed)
    try {
      await scan.run(this.store, this.background)
    } catch (error) {
      this.finishInBackground(definition, scan)
      throw error
    }
  }

  private slotOf(definition: AnyCollection): Slot {
    const known = this.slots.get(definition)
    if (known !== undefined) return known
    const text = textOf(definition)
    const slot = this.shared.get(text) ?? {}
    this.shared.delete(text)
    const [oldest] = this.shared.keys()
    if (oldest !== undefined && this.shared.size >= sharedScansMax) this.shared.delete(oldest)
    this.shared.set(text, slot)
    this.slots.set(definition, slot)
    return slot
  }

  private replace(definition: AnyCollection, shape: StoredShape, missed: MissedValues): Scan {
    const slot = this.slotOf(definition)
    slot.scan = new Scan(definition.name, shape, missed, slot.scan)
    return slot.scan
  }

  private finishInBackground(definition: AnyCollection, scan: Scan): void {
    const { clock, signal } = this.background
    const isReplaced = () => this.slotOf(definition).scan !== scan
    this.background.run(async () => {
      do {
        try {
          return await scan.run(this.store, this.background, isReplaced)
        } catch (error) {
          if (signal.aborted) return
          this.onEvent({ type: "failed", work: `scanning the unique values of ${definition.name}`, error })
          await clock.pause(retryMs, signal)
        }
      } while (!isReplaced())
    })
  }
}
