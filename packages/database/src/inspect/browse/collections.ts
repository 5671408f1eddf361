/** Finds the collections and queues of a store, and reads their stored shapes. */

import type { Snapshot } from "@reefkv/client"
import { compareBytes, invalidArgument, KvError, nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import { progressIn } from "../../format/backfillProgress.ts"
import { fieldsOfIndex, optionsOfIndex } from "../../format/indexPaths.ts"
import { packKey, unpackKey } from "../../format/key.ts"
import { queueMsOf } from "../../format/lanes.ts"
import { allCounters, progressKey, type Range, rowsOf, shapeKey, tuplesWith } from "../../format/layout.ts"
import { isQueueKey, isQueueShape } from "../../format/messages.ts"
import { withoutGuards } from "../../format/pathsInShape.ts"
import { whyUnknownShape } from "../../format/shapeVersion.ts"
import { shown, textOf } from "../../format/shown.ts"
import { decodeValue } from "../../format/values.ts"
import { boundsOfTools, countMax, countMessages, type QueueCounts } from "./counts.ts"
import { countKeys, firstKeyIn, type Reads, valueAt } from "./ranges.ts"
import { readQueue } from "./readQueue.ts"
import { unlessForeign } from "./storedRow.ts"

/** The counters of `db.add` are shown as a collection with this name. */
export const countersName = "(counters)"
/**
 * The maximum number of steps in the search for collections. Each collection takes one step, and so does each unrelated
 * key that the search meets.
 */
const stepsMax = 10_000
/** The maximum number of concurrent reads of different collections. */
export const readsAtOnce = 16

export interface StoredIndex {
  readonly name: string
  readonly fields: ReadonlyArray<string>
  readonly isUnique: boolean
  /** True while existing rows are still being added to the index or migrated for it, so that a search can miss them. */
  readonly isFilling: boolean
  /** The names of its options, if it has any. `ignoreCaseIn: name` lists the folded fields of a compound index. */
  readonly options?: ReadonlyArray<string>
}

export interface Shape {
  /** The types of the key's parts. */
  readonly key: ReadonlyArray<string>
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  /** All indexes: the indexes named in `unique` and `index`, and any that are still being filled. */
  readonly indexes?: ReadonlyArray<StoredIndex>
}

interface ReferenceInfo {
  readonly fields: ReadonlyArray<string>
  readonly parent: string
}

/** A collection's references to and from other collections. A field is omitted if its list would be empty. */
export interface Relations {
  readonly references?: ReadonlyArray<ReferenceInfo>
  /** The collections that refer to this one. */
  readonly referencedBy?: ReadonlyArray<string>
}

type FoundShape = Required<Shape> & Relations

/** A backfill that has not ended. It advances only while a program that declares its indexes runs. */
export interface Backfill {
  /** The fields of each index that is not ready. */
  readonly indexes: ReadonlyArray<ReadonlyArray<string>>
  /** The rows that the current pass has visited. Each new index takes one pass, and all migrations together take one. */
  readonly rows: number
}

export interface CollectionInfo extends Shape, Relations {
  readonly name: string
  readonly backfill?: Backfill
  /** The number of rows, counted up to `countMax`. It includes expired rows that are not deleted yet. */
  readonly rows: number
  /** The message counts. Present only if the collection is a queue. */
  readonly queue?: QueueCounts
}

const listIn = (value: unknown): ReadonlyArray<unknown> => (Array.isArray(value) ? value : [])
const textsIn = (value: unknown): ReadonlyArray<string> => listIn(value).filter((one) => typeof one === "string")

const fieldsIn = (name: string): ReadonlyArray<string> => unlessForeign(() => textsIn(fieldsOfIndex(name))) ?? [name]

const storedIndex = (name: string, isUnique: boolean, isFilling: boolean): StoredIndex => {
  const { foldedAt, ignoreCase, nulls } = optionsOfIndex(name)
  const fields = fieldsIn(name)
  const folded = fields.filter((_, at) => foldedAt?.includes(at) ?? true)
  const folding = fields.length === 1 ? "ignoreCase" : `ignoreCaseIn: ${folded.join(" and ")}`
  const options = [...(ignoreCase ? [folding] : []), ...(nulls ? ["nulls"] : [])]
  return { name, fields, isUnique, isFilling, ...(options.length > 0 ? { options } : {}) }
}

/** Parses a list of index entries in a stored shape, and skips the entries that name no index. */
const namedIn = (value: unknown) =>
  listIn(value).flatMap((entry) => {
    const { field, isWhole, state, unique }: Record<string, unknown> = Object(entry)
    return typeof field === "string"
      ? [{ field, unique: unique === true, state: textOf(state), isWhole: isWhole === true }]
      : []
  })

/**
 * Merges each index with its twin. A plain index is made unique by adding a twin: a unique index whose name repeats the
 * first field at the end. Programs see the pair as one index, and search the plain index.
 *
 * `stored` must list the complete unique indexes first, then the complete plain indexes, then the indexes that are
 * being filled.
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

const fieldsOfEach = (list: unknown): ReadonlyArray<Record<string, unknown>> => listIn(list).map(Object)

/** Whether rows must still be rewritten for a complete index, after a migration or a new default. */
const awaitsRewrite = (stored: Record<string, unknown>, { fields, name }: StoredIndex): boolean =>
  fieldsOfEach(stored["fresh"]).some(
    ({ due, field }) => field === name && Number(due) <= Number(stored["downgradingTo"] ?? stored["migrations"])
  ) ||
  fieldsOfEach(stored["defaulted"]).some(
    ({ field, isLate, isListed }) => isListed === false && isLate === true && fields.includes(textOf(field))
  )

/** Parses a stored shape. Every field is validated, because programs in other languages write shapes too. */
const shapeIn = (bytes: Uint8Array): FoundShape | undefined => {
  const stored: Record<string, unknown> = Object(unlessForeign(() => decodeValue(bytes)))
  if (!Array.isArray(stored["key"])) return undefined
  const guarded = {
    unique: textsIn(stored["unique"]),
    index: textsIn(stored["index"]),
    adding: namedIn(stored["adding"]),
    paths: namedIn(stored["paths"]),
    withOptions: namedIn(stored["withOptions"]),
    partlyFolded: namedIn(stored["partlyFolded"])
  }
  const shape = unlessForeign(() => withoutGuards(guarded)) ?? guarded
  // Leave out the indexes that are being dropped, which are listed in `adding` too.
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
    indexes: indexes.map((one) => (awaitsRewrite(stored, one) ? { ...one, isFilling: true } : one)),
    ...relationsIn(stored)
  }
}

export const findShape = (reads: Reads, name: string): Effect.Effect<FoundShape | undefined, KvError> =>
  Effect.map(valueAt(reads, shapeKey(name)), (bytes) => bytes && shapeIn(bytes))

export const isStoredQueue = (reads: Reads, name: string, shape: Shape): Effect.Effect<boolean, KvError> =>
  isQueueShape(shape)
    ? Effect.map(
        firstKeyIn(reads, tuplesWith(rowsOf(name))),
        (key) => key === undefined || isQueueKey(unlessForeign(() => unpackKey(key, [], rowsOf(name).length)) ?? [])
      )
    : Effect.succeed(false)

const countersShape = { key: [], unique: [], index: [], indexes: [] }

/**
 * Returns, in ascending order, the distinct strings with which stored tuple keys begin. These are the candidates for
 * collection names.
 */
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

const backfillOf = Effect.fnUntraced(function* (
  reads: Reads,
  name: string,
  shape: FoundShape
): Effect.fn.Return<Backfill | undefined, KvError> {
  const indexes = shape.indexes.filter(({ isFilling }) => isFilling).map(({ fields }) => fields)
  if (indexes.length === 0) return undefined
  const [bytes, position] = [yield* valueAt(reads, shapeKey(name)), yield* valueAt(reads, progressKey(name))]
  const progress = unlessForeign(() => progressIn(position, Object(bytes && decodeValue(bytes)).changes))
  return { indexes, rows: Number(progress?.rows) || 0 }
})

/** Lists the unfinished backfills, ordered by the names of their collections. */
export const listBackfills = Effect.fnUntraced(function* (
  reads: Reads
): Effect.fn.Return<ReadonlyArray<Backfill & { readonly collection: string }>, KvError> {
  const found = []
  for (const [collection, shape] of yield* findShapes(reads)) {
    const backfill = yield* backfillOf(reads, collection, shape)
    if (backfill !== undefined) found.push({ collection, ...backfill })
  }
  return found
})

/** Lists all collections, including queues, ordered by name. */
export const listCollections = Effect.fnUntraced(function* (
  reads: Snapshot
): Effect.fn.Return<ReadonlyArray<CollectionInfo>, KvError> {
  const found: Array<CollectionInfo> = []
  for (const [name, shape] of yield* findShapes(reads)) {
    const backfill = yield* backfillOf(reads, name, shape)
    const rows = yield* countKeys(reads, tuplesWith(rowsOf(name)), countMax)
    const collection = { name, ...shape, rows, ...(backfill && { backfill }) }
    if (yield* isStoredQueue(reads, name, shape)) {
      const nowMs = queueMsOf(yield* reads.timestamp)
      const queue = yield* readQueue(reads, name, nowMs, (rows) => countMessages(rows, boundsOfTools))
      found.push({ ...collection, queue })
    } else found.push(collection)
  }
  const rows = yield* countKeys(reads, tuplesWith(allCounters()), countMax)
  return rows === 0 ? found : [...found, { name: countersName, ...countersShape, rows }]
})

/**
 * Returns the first part of a packed key, which must be a string, without parsing the rest, which may be corrupt. A
 * packed string ends at a zero byte that is not followed by 0xff.
 */
const firstPartOf = (key: Uint8Array): Uint8Array =>
  key.subarray(0, key.findIndex((byte, at) => byte === 0 && key[at + 1] !== 0xff) + 1)

/**
 * Returns a collection's shape, and in `head` the common prefix of its rows' keys. If the collection does not exist,
 * fails with an error that lists the existing names. Also fails if the collection has the format of a later release.
 */
export const collectionNamed = Effect.fnUntraced(function* (
  reads: Reads,
  name: string
): Effect.fn.Return<FoundShape & { readonly head: Uint8Array }, KvError> {
  const bytes = yield* valueAt(reads, shapeKey(name))
  const problem = bytes && whyUnknownShape(unlessForeign(() => decodeValue(bytes)))
  if (problem !== undefined) return yield* new KvError({ reason: "refused", message: `${name}: ${problem}` })
  const shape = bytes && shapeIn(bytes)
  if (shape !== undefined) return { ...shape, head: rowsOf(name) }
  if (name === countersName) return { ...countersShape, head: allCounters() }
  const names = (yield* findShapes(reads)).map(([found]) => found)
  if ((yield* firstKeyIn(reads, tuplesWith(allCounters()))) !== undefined) names.push(countersName)
  return yield* invalidArgument(`there is no collection ${shown(name)}; available: ${names.join(", ") || "none"}`)
})

/**
 * Finds an index by `wanted`, which is either its name or its comma-separated fields. If several indexes have the same
 * fields, a complete index is preferred to one that is being filled.
 */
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
