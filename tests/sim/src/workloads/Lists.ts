/**
 * Lists of unique values, stored under transactional keys, and a record of what each transaction has done with them.
 * checkers/isolation.ts checks that record.
 *
 * After a key has received `valuesMax` values, a new key takes its place, so that lists stay short.
 */
import type { Isolation, KvError, Transaction, TxnScanOptions } from "@reefkv/client"
import type { Rng } from "@reefkv/sim"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { Step, TransactionRecord } from "../checkers/isolation.ts"

const prefix = "list/"
/**
 * Padding for values, by the key's number, so that some lists become wide (`shortValueMaxBytes`), and some too long for
 * their version record (`wideValueMaxBytes`).
 */
const paddings = [0, 16, 0, 128].map((length) => "-".repeat(length))
/**
 * The length of a long key. Two long keys exceed the client's size limit for small transactions, so the transaction
 * commits in two phases.
 */
const longKeyBytes = 2_100
const nameOf = (key: string): string => key.replace(/\.+$/, "")

export interface ListsOptions {
  /** How many keys are in use at a time. */
  readonly keys: number
  /**
   * How many values are generated for a key before it is replaced. With a lower number, more of the keys in use do not
   * exist yet.
   */
  readonly valuesMax: number
  readonly hasLongKeys: boolean
  /** The isolation level against which the history is checked. */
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
  /** All keys so far. */
  readonly keys: Array<string> = []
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
  /** Picks a key that is in use, and encodes it as a region boundary. */
  readonly splitKey = (rng: Rng): Uint8Array => encodeMemcomparable(new TextEncoder().encode(this.someKey(rng)))
  /** Picks a range around a key that is in use, with up to `reach` further keys on each side. */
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
    return value + paddings.at(this.keys.indexOf(key) % paddings.length)
  }
  /** Adds a key that `someKey` does not pick. */
  newKey(): string {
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
 * Records the reads and appends of one attempt of a transaction.
 *
 * Locked keys are read as of the commit, and other keys as of the start. A transaction that locks keys is therefore
 * recorded as two transactions: a read-only transaction with its snapshot reads, and a transaction with all other
 * steps. A serializable transaction that may have committed is recorded as a single transaction, because all its reads
 * must still be valid at its commit.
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
  /** True if a key that was read from the snapshot had a different value when it was later locked. */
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
   * Reads a range. Each key that the scan has passed without returning it is recorded as a read of an empty list, so
   * that the checker detects phantoms. If the scan reaches its limit, nothing is recorded for the keys after its last
   * entry.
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
  /**
   * Creates a list with `insert`. The commit must fail if the list already exists, because the new list would replace
   * it.
   */
  insert(txn: Transaction, key: string, value: string): void {
    // Skip keys that this transaction has already used. After a read the insert's result is known, and after an append
    // the insert would replace the appended value.
    if (this.steps.some((step) => step.key === nameOf(key))) return
    txn.insert(key, value)
    this.written.add(key)
    this.steps.push({ type: "append", key: nameOf(key), value })
  }

  end(outcome: TransactionRecord["outcome"]): void {
    const { ofSnapshot, steps } = this
    const isSerializable = this.isolation === "serializable"
    // A serializable attempt that saw two values of one key must not commit. Record it as failed, so that the checker
    // reports any read of its values.
    const known = isSerializable && outcome !== "committed" && this.hasSeenTwoMoments ? "failed" : outcome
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
