/**
 * A Deno KV database in the transactional keys of a byte store:
 *
 *    (b"deno-kv", 0) + Deno's key            → encoding (1 byte), timestamp (8), expiry (8), value
 *    (b"deno-kv", 1, expiry) + Deno's key    → nothing; finds what has expired
 *    (b"deno-kv", 2)                         → the id of the database
 *    (b"deno-kv", 3)                         → never written; locked by writes whose keys contain their versionstamp
 *
 * The parentheses are tuples as in key.ts, integers are big-endian, and an expiry is a Unix time in milliseconds or 0.
 *
 * A versionstamp is a timestamp of the cluster and two zero bytes. A write takes it while it holds its locks, or at its start if it
 * has none; then it fails if another write has changed its keys since. So a later write of the same key has a later one.
 */
import { randomUUID } from "node:crypto"
import type { ByteStore, KvSnapshot, KvTransaction } from "@reefkv/client"
import { type Alarm, join, packKey, pageBytesMax } from "@reefkv/database"
import { compareBytes, denokv } from "@reefkv/wire"
import { calculate } from "./arithmetic.ts"
import { KeyChanges } from "./KeyChanges.ts"
import { isArithmetic, VERSIONSTAMP_BYTES } from "./requests.ts"

const name = new TextEncoder().encode("deno-kv")
const rows = packKey([name, 0n])
const expiries = packKey([name, 1n])
const idKey = packKey([name, 2n])
const sequenceKey = packKey([name, 3n])

const rowOf = (key: Uint8Array): Uint8Array => join(rows, key)
const expiryOf = (expireAtMs: number): Uint8Array => packKey([name, 1n, expireAtMs])
const expiryBytes = expiryOf(0).length

interface Row {
  readonly encoding: number
  readonly versionstamp: Uint8Array
  readonly expireAtMs: number
  readonly data: Uint8Array
}

const HEADER_BYTES = 17

const encodeRow = (value: Pick<Row, "data" | "encoding">, timestamp: bigint, expireAtMs: number): Uint8Array => {
  const bytes = new Uint8Array(HEADER_BYTES + value.data.length)
  const view = new DataView(bytes.buffer)
  view.setUint8(0, value.encoding)
  view.setBigUint64(1, timestamp)
  view.setBigUint64(9, BigInt(expireAtMs))
  bytes.set(value.data, HEADER_BYTES)
  return bytes
}

/** The row, or undefined if there is none or it has expired. */
const decodeRow = (bytes: Uint8Array | undefined): Row | undefined => {
  if (bytes === undefined) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const expireAtMs = Number(view.getBigUint64(9))
  if (expireAtMs !== 0 && expireAtMs <= Date.now()) return undefined
  return {
    encoding: view.getUint8(0),
    versionstamp: versionstampOf(view.getBigUint64(1)),
    expireAtMs,
    data: bytes.subarray(HEADER_BYTES)
  }
}

const versionstampOf = (timestamp: bigint): Uint8Array => {
  const bytes = new Uint8Array(VERSIONSTAMP_BYTES)
  new DataView(bytes.buffer).setBigUint64(0, timestamp)
  return bytes
}

const entryOf = (key: Uint8Array, { data, encoding, versionstamp }: Row): denokv.KvEntry =>
  denokv.KvEntry.create({ key, value: data, encoding, versionstamp })

const { AtomicWriteStatus, MutationType, SnapshotReadStatus } = denokv

/** The most expired rows that one transaction deletes. */
const SWEEP_PAGE = 256

export class DenoStore {
  private readonly store: ByteStore
  private readonly keyChanges: KeyChanges

  constructor(store: ByteStore) {
    this.store = store
    this.keyChanges = new KeyChanges(store, rows)
  }

  /**
   * Returns the database's id, and creates it on first use. Clients use the id to notice that an address now serves
   * another database.
   */
  async id(): Promise<string> {
    const stored = await this.store.snapshot().getString(idKey)
    if (stored !== undefined) return stored
    return this.transaction(async (txn) => {
      const id = (await txn.getString(idKey)) ?? randomUUID()
      txn.put(idKey, id)
      return id
    })
  }

  async read({ ranges }: denokv.SnapshotRead): Promise<denokv.SnapshotReadOutput> {
    const snapshot = this.store.snapshot()
    const outputs: Array<denokv.ReadRangeOutput> = []
    for (const range of ranges) {
      outputs.push(denokv.ReadRangeOutput.create({ values: await readRange(snapshot, range) }))
    }
    return denokv.SnapshotReadOutput.create({
      ranges: outputs,
      readIsStronglyConsistent: true,
      status: SnapshotReadStatus.SR_SUCCESS
    })
  }

  /** The entries of the keys as of one moment, and the time at which the first of them expires, or infinity. */
  async readKeys(
    keys: ReadonlyArray<Uint8Array>
  ): Promise<{ entries: Array<denokv.KvEntry | undefined>; expireAtMs: number }> {
    const found = (await this.store.snapshot().getMany(keys.map(rowOf))).map(decodeRow)
    return {
      entries: found.map((row, i) => row && entryOf(keys[i]!, row)),
      expireAtMs: Math.min(...found.map((row) => row?.expireAtMs || Number.POSITIVE_INFINITY))
    }
  }

  /** Returns an alarm that rings when one of the keys changes, until the signal aborts. */
  changes(keys: ReadonlyArray<Uint8Array>, signal: AbortSignal): Alarm {
    return this.keyChanges.alarmFor(keys.map(rowOf), signal)
  }

  write({ checks, mutations }: denokv.AtomicWrite): Promise<denokv.AtomicWriteOutput> {
    const locks = [...checks, ...mutations.filter(isArithmetic)].map(({ key }) => rowOf(key))
    if (mutations.some(isSequential)) locks.push(sequenceKey)
    return this.transaction(async (txn) => {
      if (locks.length > 0) await txn.lock(locks)
      const failedChecks: Array<number> = []
      for (const [index, { key, versionstamp }] of checks.entries()) {
        const current = decodeRow(await txn.get(rowOf(key)))?.versionstamp ?? new Uint8Array()
        if (compareBytes(current, versionstamp) !== 0) failedChecks.push(index)
      }
      if (failedChecks.length > 0) {
        return denokv.AtomicWriteOutput.create({ status: AtomicWriteStatus.AW_CHECK_FAILURE, failedChecks })
      }
      const timestamp = await (locks.length > 0 ? this.store.snapshot() : txn).timestamp()
      for (const mutation of mutations) await apply(txn, mutation, timestamp)
      return denokv.AtomicWriteOutput.create({
        status: AtomicWriteStatus.AW_SUCCESS,
        versionstamp: versionstampOf(timestamp)
      })
    })
  }

  /** Deletes the rows that have expired. */
  async sweep(): Promise<void> {
    while (await this.transaction(sweepPage)) {}
  }

  /**
   * Runs a transaction with snapshot isolation, whatever the program's default is. That is enough, because these
   * transactions lock the keys that they rely on.
   */
  private transaction<A>(body: (txn: KvTransaction) => Promise<A>): Promise<A> {
    return this.store.transaction(body, { isolation: "snapshot" })
  }
}

const readRange = async (snapshot: KvSnapshot, range: denokv.ReadRange): Promise<Array<denokv.KvEntry>> => {
  const { end, limit, reverse, start } = range
  // Deno reads a single key as the range from that key to its successor. Use a point read for such a range.
  if (end.length === start.length + 1 && end.at(-1) === 0 && compareBytes(end.subarray(0, -1), start) === 0) {
    const row = decodeRow(await snapshot.get(rowOf(start)))
    return row === undefined ? [] : [entryOf(start, row)]
  }
  const entries: Array<denokv.KvEntry> = []
  for await (const [key, value] of snapshot.scan({ start: rowOf(start), end: rowOf(end), reverse })) {
    const row = decodeRow(value)
    if (row === undefined) continue
    entries.push(entryOf(key.subarray(rows.length), row))
    if (entries.length === limit) break
  }
  return entries
}

const isSequential = ({ mutationType }: denokv.Mutation): boolean =>
  mutationType === MutationType.M_SET_SUFFIX_VERSIONSTAMPED_KEY

const apply = async (txn: KvTransaction, mutation: denokv.Mutation, timestamp: bigint): Promise<void> => {
  const { key, mutationType, value } = mutation
  if (value === undefined || mutationType === MutationType.M_DELETE) {
    txn.delete(rowOf(key))
    return
  }
  const written = isSequential(mutation) ? join(key, suffixOf(timestamp)) : key
  const expireAtMs = Math.max(0, mutation.expireAtMs)
  const result = isArithmetic(mutation) ? calculate(decodeRow(await txn.get(rowOf(key))), mutation, value) : value
  txn.put(rowOf(written), encodeRow(result, timestamp, expireAtMs))
  if (expireAtMs > 0) txn.put(join(expiryOf(expireAtMs), written), new Uint8Array())
}

/** The versionstamp in hex as a string part of Deno's keys. */
const suffixOf = (timestamp: bigint): Uint8Array => {
  const text = versionstampOf(timestamp).toHex()
  return Buffer.concat([Buffer.of(2), Buffer.from(text), Buffer.of(0)])
}

/** Deletes one page of expired rows. Returns true if there may be more. */
const sweepPage = async (txn: KvTransaction): Promise<boolean> => {
  const due = { start: expiries, end: expiryOf(Date.now() + 1), limit: SWEEP_PAGE, keysOnly: true }
  const entries = await txn.scan(due).toArray()
  let bytes = 0
  for (const [entry] of entries) {
    const row = rowOf(entry.subarray(expiryBytes))
    const stored = await txn.get(row)
    // Delete the row only if it has really expired. The key may have a newer value, with another expiry or none.
    if (decodeRow(stored) === undefined) txn.delete(row)
    txn.delete(entry)
    bytes += entry.length + (stored?.length ?? 0)
    if (bytes >= pageBytesMax) return true
  }
  return entries.length === SWEEP_PAGE
}
