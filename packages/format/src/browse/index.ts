/** Reads collections without their definitions: rows are shown as they are stored, before defaults and migrations. */
import { KvError, type Snapshot } from "@reefkv/client"
import { compareBytes, nextKey } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { type KeyPart, packKey, unpackKey } from "../key.ts"
import { allCounters, decodeRow, join, type Range, restOf, rowsOf, shapeKey, tuplesWith } from "../layout.ts"
import { shown } from "../shown.ts"
import { msOf } from "../timestamps.ts"
import { decodeValue } from "../values.ts"
import { parsePart } from "./forPeople.ts"

export { cellsOf, jsonOf, valueText } from "./forPeople.ts"

/** The counters of `db.add` are shown as a collection with this name. */
export const countersName = "(counters)"
/** Rows are counted up to it. */
export const countMax = 10_000
/** The search for collections ends after so many, with the keys of other programs that it meets. */
const stepsMax = 10_000

export interface CollectionInfo {
  readonly name: string
  /** The types of the key's parts. */
  readonly key: ReadonlyArray<string>
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  /** At most `countMax`, with expired ones that are not deleted yet. */
  readonly rows: number
}

export interface StoredRow {
  /** For `after`. */
  readonly storedKey: Uint8Array
  readonly key: ReadonlyArray<KeyPart>
  readonly value: unknown
  /** Infinity if the row does not expire. */
  readonly expiresMs: number
}

type Shape = Pick<CollectionInfo, "index" | "key" | "unique">
type Reads = Pick<Snapshot, "get" | "scan" | "timestamp">

/** The keys of other programs can be anything. */
const unlessForeign = <A>(decode: () => A): A | undefined => {
  try {
    return decode()
  } catch {
    return undefined
  }
}

const shapeOf = (reads: Reads, name: string): Effect.Effect<Shape | undefined, KvError> =>
  Effect.map(reads.get(shapeKey(name)), (bytes) => {
    const shape = bytes && (unlessForeign(() => decodeValue(bytes)) as Partial<Shape> | undefined)
    if (Array.isArray(shape?.key)) return { key: shape.key, unique: shape.unique ?? [], index: shape.index ?? [] }
    return undefined
  })

const count = (reads: Reads, head: Uint8Array): Effect.Effect<number, KvError> =>
  Stream.runCount(reads.scan({ ...tuplesWith(head), limit: countMax, keysOnly: true }))

/** In the order of their names; queues are collections too. */
export const listCollections = Effect.fnUntraced(function* (
  reads: Reads
): Effect.fn.Return<ReadonlyArray<CollectionInfo>, KvError> {
  const found: Array<CollectionInfo> = []
  // All tuples that begin with a string.
  let range: Range = { start: Uint8Array.of(0x02), end: Uint8Array.of(0x03) }
  for (let step = 0; step < stepsMax; step++) {
    const [key] = (yield* Stream.runCollect(reads.scan({ ...range, limit: 1, keysOnly: true })))[0] ?? []
    if (key === undefined) break
    const name = unlessForeign(() => unpackKey(key, [])[0])
    const shape = typeof name === "string" ? yield* shapeOf(reads, name) : undefined
    const after = typeof name === "string" ? tuplesWith(packKey([name])).end : key
    range = { ...range, start: compareBytes(after, key) > 0 ? after : nextKey(key) }
    if (typeof name === "string" && shape) found.push({ name, ...shape, rows: yield* count(reads, rowsOf(name)) })
  }
  const rows = yield* count(reads, allCounters())
  return rows === 0 ? found : [...found, { name: countersName, key: [], unique: [], index: [], rows }]
})

export interface RowsOptions {
  /** The first parts of the key, as people type them. */
  readonly prefix?: ReadonlyArray<string>
  /** The `storedKey` of the last row of the page before. */
  readonly after?: Uint8Array | undefined
  readonly reverse?: boolean
}

const invalid = (message: string): KvError => new KvError({ reason: "invalid-argument", message })

const prefixOf = (name: string, types: ReadonlyArray<string>, texts: ReadonlyArray<string>) =>
  Effect.forEach(texts, (text, at) => {
    const part = parsePart(text, types[at] ?? "string")
    return part !== undefined && (at < types.length || name === countersName)
      ? Effect.succeed(part)
      : Effect.fail(
          invalid(`the key of ${name} is [${types.join(", ")}], so its part ${at + 1} cannot be ${shown(text)}`)
        )
  })

/** In the order of their keys, without those that have expired. */
export const rowsIn = (reads: Reads, name: string, options: RowsOptions = {}): Stream.Stream<StoredRow, KvError> =>
  Stream.unwrap(
    Effect.gen(function* () {
      const { after, prefix = [], reverse = false } = options
      const shape = yield* shapeOf(reads, name)
      if (shape === undefined && name !== countersName) {
        const names = (yield* listCollections(reads)).map((one) => one.name)
        return yield* invalid(`there is no collection ${shown(name)}; there are ${names.join(", ") || "none"}`)
      }
      const head = shape === undefined ? allCounters() : rowsOf(name)
      const types = shape?.key ?? []
      const all = tuplesWith(join(head, packKey(yield* prefixOf(name, types, prefix))))
      if (after && (compareBytes(after, all.start) < 0 || compareBytes(after, all.end) >= 0)) {
        return yield* invalid(`the page does not begin at a row of ${name}`)
      }
      const nowMs = msOf(yield* reads.timestamp)
      return reads.scan({ ...(after ? restOf(all, after, reverse) : all), reverse }).pipe(
        Stream.map(([storedKey, bytes]): StoredRow => {
          const { encoded, expiresMs } = decodeRow(bytes)
          const packed = storedKey.subarray(head.length)
          // What another program has written, or what is damaged, is shown as bytes.
          const [value] = unlessForeign(() => [decodeValue(encoded)]) ?? [bytes]
          return { storedKey, key: unlessForeign(() => unpackKey(packed, types)) ?? [packed], value, expiresMs }
        }),
        Stream.filter(({ expiresMs }) => expiresMs > nowMs)
      )
    })
  )
