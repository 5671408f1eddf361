/**
 * The shape of a collection: the types of its keys, and its indexes. It is stored with the first use, and later definitions can
 * add indexes to it. An index that is added passes through these states, as in F1 and TiDB:
 *
 *   deletes   writes delete the entries of changed rows, and add none
 *   writes    writes keep the index as if it were whole; the rows from before are being added (fillIndexes.ts)
 *   whole     searches use it
 *
 * At each moment writes may rely on two neighbouring states, but never on three: who has read a shape may use it for commits
 * up to `leaseMs` after that. If the state has changed, a transaction that commits later runs again. So the process that fills
 * the index waits that long before each step. Without the first state a write that does not know the index yet could leave an entry
 * of a deleted row behind.
 */
import type { ByteStore, CommitLimit, KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import {
  decodeValue,
  encodeValue,
  isLiteralInShape,
  type KeyPart,
  later,
  shapeKey,
  type WithLiterals,
  withoutPathGuards,
  withPathGuards
} from "@reefkv/format"
import type { Clock } from "../common/Clock.ts"
import { CollectionError } from "../common/errors.ts"
import { newerVersion } from "../schemas/upgraded.ts"
import type { Collection } from "./Collection.ts"
import { checkAddedIndexes, literalFieldsIn } from "./checkIndexes.ts"
import { indexedWithDefaults } from "./indexDefaults.ts"
import { fieldsOf, type IndexFields, nameOf } from "./indexEntries.ts"
import type { Target } from "./writeRow.ts"

// biome-ignore lint/suspicious/noExplicitAny: only the stored shape matters here, not the types of the rows
export type AnyCollection = Collection<ReadonlyArray<KeyPart>, any, any, IndexFields>

export interface AddedIndex {
  readonly field: string
  readonly unique: boolean
  readonly state: "deletes" | "writes"
}

/** How far the stored rows have the value in an indexed field that a read gives them; see refreshIndexes.ts. */
export interface Freshness {
  readonly field: string
  readonly migrations: number
  readonly hasDefault: boolean
}

export interface StoredShape extends WithLiterals {
  readonly version: 1
  readonly key: ReadonlyArray<string>
  /** Whole indexes. */
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly adding: ReadonlyArray<AddedIndex>
  /** The most that a definition has had. */
  readonly migrations: number
  readonly fresh: ReadonlyArray<Freshness>
  /** Grows with each change, so that equal bytes mean that nothing has happened in between. */
  readonly changes: number
}

/** Programs in other languages can leave these out. */
const unchanged = { adding: [], migrations: 0, fresh: [], changes: 0 }

/** What a write needs: the indexes that it changes, and how long it may rely on them. */
export interface Shape {
  readonly stored: StoredShape
  readonly target: Target
  readonly limit: CommitLimit
  /** When to read it again, by the clock of the database. */
  readonly staleMs: number
}

export const readShape = async (reader: KvSnapshot, collection: string): Promise<StoredShape | undefined> => {
  const bytes = await reader.get(shapeKey(collection))
  return bytes === undefined ? undefined : withoutPathGuards({ ...unchanged, ...(decodeValue(bytes) as StoredShape) })
}

/** Changes the shape if it is still `before`. Returns false otherwise. */
export const changeShape = (
  store: ByteStore,
  collection: string,
  before: StoredShape,
  after: Partial<Pick<StoredShape, "adding" | "fresh" | "index" | "unique">>
): Promise<boolean> =>
  store.transaction(async (txn) => {
    const found = await readShape(txn, collection)
    if (found?.changes !== before.changes) return false
    writeShape(txn, collection, { ...before, ...after, changes: before.changes + 1 })
    return true
  })

const writeShape = (txn: KvTransaction, collection: string, shape: StoredShape): void =>
  txn.put(shapeKey(collection), encodeValue(withPathGuards(shape)))

export const targetOf = (collection: string, { adding, index, key, literal = [], unique }: StoredShape): Target => ({
  collection,
  keyTypes: key,
  indexes: [
    ...unique.map((field) => ({ field, isUnique: true, isAddedTo: true, isWhole: true })),
    ...index.map((field) => ({ field, isUnique: false, isAddedTo: true, isWhole: true })),
    ...adding.map(({ field, state, unique }) => ({
      field,
      isUnique: unique,
      isAddedTo: state === "writes",
      isWhole: false
    }))
  ].map((one) => ({ ...one, isLiteral: isLiteralInShape({ literal }, one.field) }))
})

const isWholeIn = (shape: StoredShape | undefined, field: string): boolean =>
  shape !== undefined && (shape.unique.includes(field) || shape.index.includes(field))

export const isFreshIn = (shape: StoredShape | undefined, need: Freshness): boolean => {
  const { hasDefault = false, migrations = 0 } = shape?.fresh.find(({ field }) => field === need.field) ?? {}
  return migrations >= need.migrations && (hasDefault || !need.hasDefault)
}

/** Whether searches can use the index. */
export const isReadyIn = (shape: StoredShape | undefined, need: Freshness): boolean =>
  isWholeIn(shape, need.field) && isFreshIn(shape, need)

const needs = new WeakMap<AnyCollection, Promise<ReadonlyArray<Freshness>>>()

/** What the definition needs of each of its indexes. */
export const needsOf = (definition: AnyCollection): Promise<ReadonlyArray<Freshness>> => {
  const known = needs.get(definition)
  if (known !== undefined) return known
  const names = [...definition.unique, ...definition.index].map(nameOf)
  const found = indexedWithDefaults(definition.schema, names.flatMap(fieldsOf)).then((defaults) =>
    names.map((field) => ({
      field,
      migrations: definition.migrations.length,
      hasDefault: fieldsOf(field).some((one) => defaults.includes(one))
    }))
  )
  needs.set(definition, found)
  return found
}

export class Shapes {
  private readonly store: ByteStore
  private readonly clock: Clock
  private readonly leaseMs: number
  /** Called for definitions with an index that is not ready, once for each. */
  private readonly onIncomplete: (definition: AnyCollection) => void
  private readonly checked = new WeakSet<AnyCollection>()
  /** What is under way. Calls at the same time share it; otherwise 500 first writes at once would change the shape 500 times. */
  private readonly checking = new Map<AnyCollection, Promise<void>>()
  private readonly reading = new Map<string, Promise<Shape | undefined>>()
  private readonly known = new Map<string, Shape>()
  /** The earliest timestamp at which an index was seen ready. */
  private readonly readyFrom = new WeakMap<Freshness, bigint>()

  constructor(store: ByteStore, clock: Clock, leaseMs: number, onIncomplete: (definition: AnyCollection) => void) {
    this.store = store
    this.clock = clock
    this.leaseMs = leaseMs
    this.onIncomplete = onIncomplete
  }

  /** Resolves once the stored shape fits the definition. Returns undefined if that is known already. */
  check(definition: AnyCollection): Promise<void> | undefined {
    return this.checked.has(definition) ? undefined : shared(this.checking, definition, () => this.compare(definition))
  }

  /** For a write by a definition with this many migrations. The transaction must have its `limit`. */
  async current(collection: string, migrations = 0): Promise<Shape> {
    const shape = await this.find(collection)
    if (shape === undefined) {
      throw new CollectionError("other-shape", "its shape was deleted while it was in use", { collection })
    }
    if (shape.stored.migrations > migrations) throw newerVersion(shape.stored.migrations, migrations, { collection })
    return shape
  }

  /** The same for a collection that may not exist. */
  async find(collection: string): Promise<Shape | undefined> {
    const known = this.known.get(collection)
    return known !== undefined && this.clock.nowMs() < known.staleMs ? known : this.read(collection)
  }

  /** Whether all rows that the reader sees are in the index of the field, with the value that the definition gives it. */
  async isReady(definition: AnyCollection, field: string, reader: KvSnapshot): Promise<boolean> {
    const need = (await needsOf(definition)).find((one) => one.field === field)
    if (need === undefined) return false
    const timestamp = await reader.timestamp()
    const from = this.readyFrom.get(need)
    if (from !== undefined && from <= timestamp) return true
    const isReady = isReadyIn(await readShape(reader, definition.name), need)
    if (isReady) this.readyFrom.set(need, timestamp)
    return isReady
  }

  private read(collection: string): Promise<Shape | undefined> {
    return shared(this.reading, collection, () => this.readNow(collection))
  }

  private async readNow(collection: string): Promise<Shape | undefined> {
    const startMs = this.clock.nowMs()
    const snapshot = this.store.snapshot()
    const stored = await readShape(snapshot, collection)
    if (stored === undefined) return undefined
    const timestamp = later(await snapshot.timestamp(), this.leaseMs)
    const shape: Shape = {
      stored,
      target: targetOf(collection, stored),
      limit: {
        timestamp,
        renew: async () => {
          // A read that began before the commit's timestamp was taken may give a limit below it.
          await this.reading.get(collection)
          const now = await this.read(collection)
          return now?.stored.changes === stored.changes ? now.limit.timestamp : timestamp
        }
      },
      staleMs: startMs + this.leaseMs / 2
    }
    this.known.set(collection, shape)
    return shape
  }

  private async compare(definition: AnyCollection): Promise<void> {
    const { name: collection } = definition
    const stored = (await this.read(collection))?.stored
    const shape = stored !== undefined && hasAll(stored, definition) ? stored : await this.add(definition)
    if (!(await needsOf(definition)).every((need) => isReadyIn(shape, need))) this.onIncomplete(definition)
    this.checked.add(definition)
  }

  /** Stores the shape of a new collection, or adds indexes and migrations. */
  private async add(definition: AnyCollection): Promise<StoredShape> {
    const { keyTypes, name } = definition
    const [unique, index] = [definition.unique.map(nameOf), definition.index.map(nameOf)]
    const migrations = definition.migrations.length
    const fresh = (await needsOf(definition)).filter((need) => !isFreshIn(undefined, need))
    const added = await this.store.transaction(async (txn) => {
      const found = await readShape(txn, name)
      const missing = found === undefined ? [] : missingIn(found, definition)
      // Another process has added it in the meantime.
      if (found !== undefined && hasAll(found, definition)) return found
      const names = found === undefined ? [...unique, ...index] : missing.map(({ field }) => field)
      checkAddedIndexes(definition, names)
      const literal = [...(found?.literal ?? []), ...literalFieldsIn(definition.schema, names)]
      const shape: StoredShape =
        found === undefined
          ? { version: 1, key: keyTypes, unique, index, adding: [], migrations, fresh, changes: 0 }
          : { ...found, adding: [...found.adding, ...missing], migrations, changes: found.changes + 1 }
      writeShape(txn, name, { ...shape, literal })
      return shape
    })
    this.known.delete(name)
    // It may have begun before there was a shape.
    this.reading.delete(name)
    return added
  }
}

/** Runs `work`, or returns what is running for this key. */
const shared = <K, A>(running: Map<K, Promise<A>>, key: K, work: () => Promise<A>): Promise<A> => {
  const found = running.get(key)
  if (found !== undefined) return found
  const started = work().finally(() => {
    if (running.get(key) === started) running.delete(key)
  })
  running.set(key, started)
  return started
}

const hasAll = (stored: StoredShape, definition: AnyCollection): boolean =>
  missingIn(stored, definition).length === 0 && stored.migrations === definition.migrations.length

/** The indexes that the store does not have yet. Throws if the definition does not fit the stored shape. */
const missingIn = (stored: StoredShape, definition: AnyCollection): ReadonlyArray<AddedIndex> => {
  const { keyTypes, name: collection } = definition
  const refuse = (problem: string): never => {
    throw new CollectionError("other-shape", `${problem}. Copy the rows to a collection with a new name`, {
      collection
    })
  }
  if (stored.key.join() !== keyTypes.join()) {
    refuse(`its keys are stored as [${stored.key.join(", ")}], and defined as [${keyTypes.join(", ")}]`)
  }
  const { length: migrations } = definition.migrations
  if (stored.migrations > migrations) throw newerVersion(stored.migrations, migrations, { collection })
  const kinds = new Map([
    ...stored.unique.map((field) => [field, true] as const),
    ...stored.index.map((field) => [field, false] as const),
    ...stored.adding.map(({ field, unique }) => [field, unique] as const)
  ])
  const missing: Array<AddedIndex> = []
  for (const [fields, unique] of [[definition.unique, true] as const, [definition.index, false] as const]) {
    for (const field of fields.map(nameOf)) {
      const kind = kinds.get(field)
      if (kind === undefined) missing.push({ field, unique, state: "deletes" })
      else if (kind !== unique) refuse(`the stored index of ${field} is ${kind ? "" : "not "}unique`)
    }
  }
  return missing
}
