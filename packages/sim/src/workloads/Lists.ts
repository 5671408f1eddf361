/**
 * Lists of unique values under keys of a transactional client, and a record of what each transaction has done with them, for
 * checkers/isolation.ts.
 *
 * A key gets no more than `valuesMax` values; then a new key takes its place, so that lists stay short.
 */
import type { Isolation, TxnScanOptions } from "@reefkv/client"
import type { KvError, Transaction } from "@reefkv/client/parts"
import type { Rng } from "@reefkv/sim-world/internal"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { Step, TransactionRecord } from "../checkers/isolation.ts"

const prefix = "list/"
/** Makes some lists longer than a value that is stored beside its version (`shortValueMaxBytes`). */
const padding = "-".repeat(16)
/** Two such keys are too long for a small transaction of the client, so it commits in two phases. */
const longKeyBytes = 2_100
const nameOf = (key: string): string => key.replace(/\.+$/, "")

export interface ListsOptions {
  /** How many keys are in use at a time. */
  readonly keys: number
  /** How many values are drawn for a key. The fewer they are, the more of the keys in use do not exist yet. */
  readonly valuesMax: number
  readonly hasLongKeys: boolean
  /** What the history is checked for. */
  readonly isolation: Isolation
}

/** The keys from `first` to `last`, both included. */
export interface ListRange {
  readonly first: string
  readonly last: string
}

export class Lists {
  readonly options: ListsOptions
  private readonly records: Array<TransactionRecord> = []
  private readonly keys: Array<string> = []
  private readonly open: Array<string>
  private readonly lengths = new Map<string, number>()
  private values = 0
  private clock = 0

  constructor(options: ListsOptions) {
    this.options = options
    this.open = Array.from({ length: options.keys }, () => this.newKey())
  }

  someKey(rng: Rng): string {
    return rng.pick(this.open)
  }
  /** A key that is in use, as the bound of a region. */
  readonly splitKey = (rng: Rng): Uint8Array => encodeMemcomparable(new TextEncoder().encode(this.someKey(rng)))
  /** A key that is in use, with up to `reach` keys on each side of it. */
  someRange(rng: Rng, reach: number): ListRange {
    const key = this.someKey(rng)
    const sorted = this.keys.toSorted()
    const at = sorted.indexOf(key)
    const range = sorted.slice(Math.max(0, at - rng.below(reach + 1)), at + 1 + rng.below(reach + 1))
    return { first: range[0] ?? key, last: range.at(-1) ?? key }
  }
  newValue(key: string): string {
    const length = (this.lengths.get(key) ?? 0) + 1
    this.lengths.set(key, length)
    const place = this.open.indexOf(key)
    if (length >= this.options.valuesMax && place >= 0) this.open[place] = this.newKey()
    const value = String(++this.values)
    return this.keys.indexOf(key) % 2 === 0 ? value : value + padding
  }
  private newKey(): string {
    const name = `${prefix}${String(this.keys.length).padStart(3, "0")}`
    const key = this.options.hasLongKeys ? name.padEnd(longKeyBytes, ".") : name
    this.keys.push(key)
    return key
  }

  begin(client: string): Reading {
    const called = this.clock++
    return new Reading(this.keys, this.options.isolation, (outcome, snapshot, steps) => {
      const times = { called, returned: this.clock++, outcome }
      const name = `${client} #${called}`
      if (snapshot.length > 0) this.records.push({ ...times, name: `${name} (its snapshot)`, steps: snapshot })
      this.records.push({ ...times, name, steps })
    })
  }
  history(): ReadonlyArray<TransactionRecord> {
    return this.records
  }
}

interface Writer {
  readonly put: (key: string, value: string) => void
}

type OnEnd = (outcome: TransactionRecord["outcome"], snapshot: ReadonlyArray<Step>, steps: ReadonlyArray<Step>) => void

/**
 * One transaction, or one attempt of it. Locked keys are read as they are at the commit, and other keys as they were at the start.
 * So a transaction that locks keys is recorded as two: a snapshot that only reads, and the rest. A serializable transaction that
 * may have committed is recorded as one, because all its reads must hold at its commit.
 */
export class Reading {
  private readonly keys: ReadonlyArray<string>
  private readonly isolation: Isolation
  private readonly onEnd: OnEnd
  private readonly steps: Array<Step> = []
  /** The steps that have read a key which was neither locked nor written. */
  private readonly ofSnapshot = new Set<Step>()
  /** The text of each list that was read from the snapshot. */
  private readonly inSnapshot = new Map<string, string>()
  /** Set when a key was read, and has another value when it is locked. */
  private hasSeenTwoMoments = false
  private readonly locked = new Set<string>()
  private readonly written = new Set<string>()

  constructor(keys: ReadonlyArray<string>, isolation: Isolation, onEnd: OnEnd) {
    this.keys = keys
    this.isolation = isolation
    this.onEnd = onEnd
  }

  get(txn: Pick<Transaction, "get">, key: string): Effect.Effect<ReadonlyArray<string>, KvError> {
    return Effect.map(txn.get(key), (value) => this.found(key, value))
  }
  getForUpdate(txn: Transaction, key: string): Effect.Effect<ReadonlyArray<string>, KvError> {
    return Effect.map(txn.getForUpdate(key), (value) => {
      this.locked.add(key)
      return this.found(key, value)
    })
  }
  lock(txn: Transaction, keys: ReadonlyArray<string>): Effect.Effect<void, KvError> {
    return Effect.andThen(
      txn.lock(keys),
      Effect.suspend(() => {
        for (const key of keys) this.locked.add(key)
        return this.batchGet(txn, keys)
      })
    )
  }
  batchGet(txn: Pick<Transaction, "batchGet">, keys: ReadonlyArray<string>): Effect.Effect<void, KvError> {
    return Effect.map(txn.batchGet(keys), (values) => {
      for (const [i, key] of keys.entries()) this.found(key, values[i])
    })
  }
  /** Reads all lists. */
  scan(txn: Pick<Transaction, "scan">, reverse: boolean): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      const expected = [...this.keys]
      return Effect.map(Stream.runCollect(txn.scan({ prefix, reverse })), (entries) => {
        const found = new Map(entries.map(([key, value]) => [new TextDecoder().decode(key), value]))
        for (const key of new Set([...expected, ...found.keys()])) this.found(key, found.get(key))
      })
    })
  }
  /**
   * Reads a range. Each key of it that the scan has passed without returning it counts as a read of an empty list, so the checker
   * sees phantoms. A scan that reaches its limit says nothing about the keys after its last entry.
   */
  scanRange(
    txn: Pick<Transaction, "scan">,
    { first, last }: ListRange,
    options: Pick<TxnScanOptions, "keysOnly" | "limit" | "reverse">
  ): Effect.Effect<void, KvError> {
    return Effect.map(Stream.runCollect(txn.scan({ start: first, end: `${last}\0`, ...options })), (entries) => {
      const found = new Map(entries.map(([key, value]) => [new TextDecoder().decode(key), value]))
      const stop = entries.length === options.limit ? [...found.keys()].at(-1) : undefined
      const [from, to] = options.reverse === true ? [stop ?? first, last] : [first, stop ?? last]
      for (const key of this.keys) if (from <= key && key <= to && !found.has(key)) this.found(key, undefined)
      if (options.keysOnly !== true) for (const [key, value] of found) this.found(key, value)
    })
  }
  append(txn: Writer, key: string, values: ReadonlyArray<string>, value: string): void {
    txn.put(key, [...values, value].join(" "))
    this.written.add(key)
    this.steps.push({ type: "append", key: nameOf(key), value })
  }
  /** Begins a list. It must not exist at the commit; else the new list would replace it. */
  insert(txn: Transaction, key: string, value: string): void {
    // After a read of the list the result is known, and a second value would replace the first one.
    if (this.steps.some((step) => step.key === nameOf(key))) return
    txn.insert(key, value)
    this.written.add(key)
    this.steps.push({ type: "append", key: nameOf(key), value })
  }

  end(outcome: TransactionRecord["outcome"]): void {
    const { ofSnapshot, steps } = this
    const isSerializable = this.isolation === "serializable"
    // Such an attempt must not commit. If it is recorded as failed, the checker reports any read of its values.
    const known = isSerializable && outcome === "unknown" && this.hasSeenTwoMoments ? "failed" : outcome
    const isOne = this.locked.size === 0 || (isSerializable && known !== "failed")
    if (isOne) this.onEnd(known, [], steps)
    else
      this.onEnd(
        known,
        [...ofSnapshot],
        steps.filter((step) => !ofSnapshot.has(step))
      )
  }

  private found(key: string, value: Uint8Array | undefined): ReadonlyArray<string> {
    const values = value === undefined ? [] : new TextDecoder().decode(value).split(" ")
    const step: Step = { type: "read", key: nameOf(key), values }
    this.steps.push(step)
    if (this.written.has(key)) return values
    const text = values.join(" ")
    if (this.locked.has(key)) this.hasSeenTwoMoments ||= text !== (this.inSnapshot.get(key) ?? text)
    else {
      this.ofSnapshot.add(step)
      this.inSnapshot.set(key, text)
    }
    return values
  }
}
