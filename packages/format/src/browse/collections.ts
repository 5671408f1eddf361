/** Finds the collections and queues of a store, and reads their stored shapes. */

import { compareBytes, nextKey } from "@reefkv/wire"
import { invalidArgument, type KvError } from "@reefkv/wire/internal/KvError"
import { Effect } from "effect"
import { fieldsOfIndex, optionsOfIndex } from "../indexPaths.ts"
import { packKey, unpackKey } from "../key.ts"
import { queueMsOf } from "../lanes.ts"
import { allCounters, type Range, rowsOf, shapeKey, tuplesWith } from "../layout.ts"
import { isQueueKey, isQueueShape } from "../messages.ts"
import { withoutGuards } from "../pathsInShape.ts"
import { shown, textOf } from "../shown.ts"
import { decodeValue } from "../values.ts"
import { countKeys, countMessages, type QueueCounts } from "./counts.ts"
import { firstKeyIn, type Reads, valueAt } from "./ranges.ts"
import { unlessForeign } from "./storedRow.ts"

/** The counters of `db.add` are shown as a collection with this name. */
export const countersName = "(counters)"
/** The search for collections ends after so many, with the keys of other programs that it meets. */
const stepsMax = 10_000
/** Reads of different collections that run at the same time. */
export const readsAtOnce = 16

export interface StoredIndex {
  readonly name: string
  readonly fields: ReadonlyArray<string>
  readonly isUnique: boolean
  /** Older rows are still being added, so a search can miss them. */
  readonly isFilling: boolean
  /** The names of its options, if it has any. */
  readonly options?: ReadonlyArray<string>
}

export interface Shape {
  /** The types of the key's parts. */
  readonly key: ReadonlyArray<string>
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  /** Those of `unique` and `index`, and those that are being filled. */
  readonly indexes?: ReadonlyArray<StoredIndex>
}

export interface ReferenceInfo {
  readonly fields: ReadonlyArray<string>
  readonly parent: string
}

/** An empty list is left out. */
export interface Relations {
  readonly references?: ReadonlyArray<ReferenceInfo>
  /** The collections that refer to this one. */
  readonly referencedBy?: ReadonlyArray<string>
}

type FoundShape = Required<Shape> & Relations

export interface CollectionInfo extends Shape, Relations {
  readonly name: string
  /** At most `countMax`, with expired ones that are not deleted yet. */
  readonly rows: number
  /** Only a queue has it. */
  readonly queue?: QueueCounts
}

const listIn = (value: unknown): ReadonlyArray<unknown> => (Array.isArray(value) ? value : [])
const textsIn = (value: unknown): ReadonlyArray<string> => listIn(value).filter((one) => typeof one === "string")

const fieldsIn = (name: string): ReadonlyArray<string> => unlessForeign(() => textsIn(fieldsOfIndex(name))) ?? [name]

const storedIndex = (name: string, isUnique: boolean, isFilling: boolean): StoredIndex => {
  const options = Object.entries(optionsOfIndex(name)).flatMap(([option, isSet]) => (isSet ? option : []))
  return { name, fields: fieldsIn(name), isUnique, isFilling, ...(options.length > 0 ? { options } : {}) }
}

/** The entries of a list in a shape that name an index. */
const namedIn = (value: unknown) =>
  listIn(value).flatMap((entry) => {
    const { field, isWhole, state, unique }: Record<string, unknown> = Object(entry)
    return typeof field === "string"
      ? [{ field, unique: unique === true, state: textOf(state), isWhole: isWhole === true }]
      : []
  })

/**
 * A plain index becomes unique by a twin, whose name repeats the first field. Programs know both as one index, and search the plain one.
 * `stored` has the whole unique indexes first, then the whole plain ones, then those that are being filled.
 */
const withoutTwins = (stored: ReadonlyArray<StoredIndex>): ReadonlyArray<StoredIndex> => {
  const byFields = new Map<string, StoredIndex>()
  for (const index of stored) {
    const isTwin = index.fields.length > 1 && index.fields[0] === index.fields.at(-1)
    const fields = isTwin ? index.fields.slice(0, -1) : index.fields
    const name = JSON.stringify([fields, index.options])
    const known = byFields.get(name)
    if (known === undefined) byFields.set(name, { ...index, fields })
    else if (!index.isFilling) byFields.set(name, { ...known, name: index.name })
  }
  return [...byFields.values()]
}

const relationsIn = (stored: Record<string, unknown>): Relations => {
  const references = listIn(stored["references"]).flatMap((entry) => {
    const { fields, parent }: Record<string, unknown> = Object(entry)
    return typeof parent === "string" ? [{ fields: textsIn(fields), parent }] : []
  })
  const referencedBy = textsIn(stored["referencedBy"])
  return { ...(references.length > 0 && { references }), ...(referencedBy.length > 0 && { referencedBy }) }
}

/** Programs in other languages write shapes too, so no field is trusted. */
const shapeIn = (bytes: Uint8Array): FoundShape | undefined => {
  const stored: Record<string, unknown> = Object(unlessForeign(() => decodeValue(bytes)))
  if (!Array.isArray(stored["key"])) return undefined
  const guarded = {
    unique: textsIn(stored["unique"]),
    index: textsIn(stored["index"]),
    adding: namedIn(stored["adding"]),
    paths: namedIn(stored["paths"]),
    withOptions: namedIn(stored["withOptions"])
  }
  const shape = unlessForeign(() => withoutGuards(guarded)) ?? guarded
  // An index that is being removed is in `adding` too.
  const dropped = namedIn(stored["dropped"])
  const adding = shape.adding.filter(
    ({ field, unique }) => !dropped.some((one) => one.field === field && one.unique === unique)
  )
  const indexes = withoutTwins([
    ...shape.unique.map((name) => storedIndex(name, true, false)),
    ...shape.index.map((name) => storedIndex(name, false, false)),
    ...adding.map(({ field, unique }) => storedIndex(field, unique, true))
  ])
  const wholeNames = (isUnique: boolean) =>
    indexes
      .filter((one) => !one.isFilling && one.isUnique === isUnique)
      .map(({ fields }) => (fields.length === 1 ? fields.join() : JSON.stringify(fields)))
  return {
    key: textsIn(stored["key"]),
    unique: wholeNames(true),
    index: wholeNames(false),
    indexes,
    ...relationsIn(stored)
  }
}

export const findShape = (reads: Reads, name: string): Effect.Effect<FoundShape | undefined, KvError> =>
  Effect.map(valueAt(reads, shapeKey(name)), (bytes) => bytes && shapeIn(bytes))

export const isQueue = (reads: Reads, name: string, shape: Shape): Effect.Effect<boolean, KvError> =>
  isQueueShape(shape)
    ? Effect.map(
        firstKeyIn(reads, tuplesWith(rowsOf(name))),
        (key) => key === undefined || isQueueKey(unlessForeign(() => unpackKey(key, [], rowsOf(name).length)) ?? [])
      )
    : Effect.succeed(false)

const countersShape = { key: [], unique: [], index: [], indexes: [] }

/** The strings with which stored tuples begin, in their order. */
export const findNames = Effect.fnUntraced(function* (reads: Reads): Effect.fn.Return<ReadonlyArray<string>, KvError> {
  const names: Array<string> = []
  // All tuples that begin with a string.
  let range: Range = { start: Uint8Array.of(0x02), end: Uint8Array.of(0x03) }
  for (let step = 0; step < stepsMax; step++) {
    const key = yield* firstKeyIn(reads, range)
    if (key === undefined) break
    const name = unlessForeign(() => unpackKey(firstPartOf(key), [])[0])
    const after = typeof name === "string" ? tuplesWith(packKey([name])).end : key
    range = { ...range, start: compareBytes(after, key) > 0 ? after : nextKey(key) }
    if (typeof name === "string") names.push(name)
  }
  return names
})

/** The collections and queues, in the order of their names. */
export const findShapes = Effect.fnUntraced(function* (
  reads: Reads
): Effect.fn.Return<ReadonlyArray<readonly [name: string, shape: FoundShape]>, KvError> {
  const names = yield* findNames(reads)
  const shapes = yield* Effect.forEach(names, (name) => findShape(reads, name), { concurrency: readsAtOnce })
  return names.flatMap((name, at) => (shapes[at] === undefined ? [] : [[name, shapes[at]] as const]))
})

/** In the order of their names; queues are collections too. */
export const listCollections = Effect.fnUntraced(function* (
  reads: Reads
): Effect.fn.Return<ReadonlyArray<CollectionInfo>, KvError> {
  const found: Array<CollectionInfo> = []
  for (const [name, shape] of yield* findShapes(reads)) {
    const collection = { name, ...shape, rows: yield* countKeys(reads, tuplesWith(rowsOf(name))) }
    if (!(yield* isQueue(reads, name, shape))) found.push(collection)
    else found.push({ ...collection, queue: yield* countMessages(reads, name, queueMsOf(yield* reads.timestamp)) })
  }
  const rows = yield* countKeys(reads, tuplesWith(allCounters()))
  return rows === 0 ? found : [...found, { name: countersName, ...countersShape, rows }]
})

/** The rest of the key can be damaged. A packed text ends with a zero byte that no 0xff follows. */
const firstPartOf = (key: Uint8Array): Uint8Array =>
  key.subarray(0, key.findIndex((byte, at) => byte === 0 && key[at + 1] !== 0xff) + 1)

/** Fails with the names that exist if there is no such collection. `head` is what the keys of its rows begin with. */
export const collectionNamed = Effect.fnUntraced(function* (
  reads: Reads,
  name: string
): Effect.fn.Return<FoundShape & { readonly head: Uint8Array }, KvError> {
  const shape = yield* findShape(reads, name)
  if (shape !== undefined) return { ...shape, head: rowsOf(name) }
  if (name === countersName) return { ...countersShape, head: allCounters() }
  const names = (yield* listCollections(reads)).map((one) => one.name)
  return yield* invalidArgument(`there is no collection ${shown(name)}; available: ${names.join(", ") || "none"}`)
})

/** `wanted` is the name of the index, or its fields with commas. Of several indexes on the same fields, a whole one comes first. */
export const indexNamed = Effect.fnUntraced(function* (
  reads: Reads,
  collection: string,
  wanted: string
): Effect.fn.Return<StoredIndex, KvError> {
  const { indexes } = yield* collectionNamed(reads, collection)
  const index =
    indexes.find(({ name }) => name === wanted) ??
    indexes.find(({ fields }) => JSON.stringify(fields) === wanted) ??
    indexes.find(({ fields }) => fields.join() === wanted.replace(/\s*,\s*/g, ","))
  if (index !== undefined) return index
  const names = indexes.map(({ fields }) => shown(fields.join()))
  return yield* invalidArgument(`${collection} has no index ${shown(wanted)}; it has ${names.join(", ") || "none"}`)
})
