/** Decides whether a search can use an index, and remembers the answer for one lease. shapes.ts explains the states. */

import type { Isolation, KvSnapshot, Store } from "@reefkv/client"
import { equalBytes } from "@reefkv/wire"
import { CollectionError } from "../../errors/errors.ts"
import { indexOf, rowsOf, shapeKey } from "../../format/layout.ts"
import { later } from "../../format/timestamps.ts"
import { read, timestampOf } from "../../store/read.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Index } from "../definitions/indexEntries.ts"
import { asStored, checkFit, demandsOf, type Need, searchedIn } from "./fitShape.ts"
import type { IndexWarnings } from "./IndexWarnings.ts"
import { mayHaveUnlisted } from "./indexDefaults.ts"
import { endsHaveOtherType, isInDoubt, isUnlisted, type StatedField, statedFieldsOf } from "./indexTypes.ts"
import { decodeShape, type StoredShape } from "./storedShape.ts"
import type { FieldDefault } from "./Target.ts"

export interface ShapeReader extends KvSnapshot {
  /**
   * If true, each search reads the shape through this reader, instead of relying on a lease. A live query needs that,
   * because it keeps its result for longer than a lease, and must notice when writes stop maintaining its index.
   */
  readonly readsShape?: boolean
  /**
   * The isolation level, if the reader is a transaction. A serializable transaction also reads the shape in each
   * search, because it can commit after the lease has ended.
   */
  readonly isolation?: Isolation
}

export interface ReadyIndex extends Index {
  /** The stored shape in which the index was found ready. */
  readonly shapeBytes: Uint8Array
  /** The counter `changes` of that shape, and the declared index for which it was found. */
  readonly changes: number
  readonly need: Need
  readonly shapeKey: Uint8Array
  /**
   * The byte prefix of the collection's row keys. `sortKeyStart` is the length of the byte prefix of the index entries.
   */
  readonly rowPrefix: Uint8Array
  readonly sortKeyStart: number
  readonly stated: ReadonlyArray<StatedField>
  /** True if a field may have values of another type than the schema states. Only a search for a value can use it then. */
  readonly hasOtherTypes: boolean
  /** The fields whose gaps a search must read too. */
  readonly defaults: ReadonlyArray<{
    readonly own: FieldDefault
    readonly storedField: string
    readonly hasUnlisted: boolean
  }>
}

/** What this class needs of `Shapes`. */
interface Host {
  readonly warnings: IndexWarnings
  newestOf(collection: string): StoredShape | undefined
  onOtherTypes(definition: AnyCollection): void
}

export class ReadyIndexes {
  private readonly shapes: Host
  private readonly store: Store
  private readonly leaseMs: number
  /** For each ready index, the range of timestamps in which a search can use the index without reading the shape. */
  private readonly ready = new WeakMap<
    Need,
    { readonly index: ReadyIndex; readonly from: bigint; readonly to: bigint }
  >()
  private readonly lastReady = new WeakMap<AnyCollection, Map<string, ReadyIndex>>()
  /** The indexes without a list of types whose ends had the stated types. */
  private readonly sampled = new WeakSet<Need>()

  constructor(shapes: Host, store: Store, leaseMs: number) {
    this.shapes = shapes
    this.store = store
    this.leaseMs = leaseMs
  }

  /**
   * Returns the stored index if a search can use it. The index must contain all rows that the reader sees, with the
   * values that the definition reads for them.
   */
  async readyIndex(definition: AnyCollection, field: string, reader: ShapeReader): Promise<ReadyIndex | undefined> {
    const need = (await demandsOf(definition)).needs.find((one) => one.field === field)
    if (need === undefined) return undefined
    const timestamp = await timestampOf(reader)
    const known = reader.readsShape === true || reader.isolation === "serializable" ? undefined : this.ready.get(need)
    const isLikely = known !== undefined && known.index === this.likelyIndex(definition, field, reader)
    if (isLikely && known.from <= timestamp && timestamp <= known.to) return known.index
    const shapeBytes = await reader.get(shapeKey(definition.name))
    if (shapeBytes === undefined) return undefined
    const shape = decodeShape(definition.name, shapeBytes)
    // Refuse a definition that is too old, because its index may lack the rows that a newer program has written.
    checkFit(shape, definition)
    const name = searchedIn(shape, definition, need)
    if (name === undefined) {
      this.shapes.warnings.reportUnused(definition, shape, need)
      return undefined
    }
    const defaults = need.defaults.map((own) => {
      const stored = asStored(own, need, name)
      return { own, storedField: stored.field, hasUnlisted: mayHaveUnlisted(shape, stored) }
    })
    const fields = statedFieldsOf(definition, field, name)
    let mistyped = fields.find((one) => isInDoubt(shape, one))
    for (const one of this.sampled.has(need) ? [] : fields.filter((one) => isUnlisted(shape, one)))
      mistyped ??= (await endsHaveOtherType(this.store, definition.name, shape, one)) ? one : undefined
    if (mistyped === undefined) this.sampled.add(need)
    else this.shapes.onOtherTypes(definition)
    const index = {
      stated: fields,
      hasOtherTypes: mistyped !== undefined,
      field: name,
      isUnique: shape.unique.includes(name),
      defaults,
      shapeKey: shapeKey(definition.name),
      rowPrefix: rowsOf(definition.name),
      sortKeyStart: indexOf(definition.name, name).length,
      shapeBytes,
      changes: shape.changes,
      need
    }
    if (this.mayLackOwnWrites(definition, index, reader)) return undefined
    this.lastReady.set(definition, (this.lastReady.get(definition) ?? new Map<string, ReadyIndex>()).set(field, index))
    this.ready.set(need, { index, from: timestamp, to: later(timestamp, this.leaseMs) })
    return index
  }

  /**
   * Returns the last result of `readyIndex`. That result is valid for any reader that finds the same `shapeBytes` in
   * the store.
   */
  likelyIndex(definition: AnyCollection, field: string, reader: ShapeReader): ReadyIndex | undefined {
    const index = this.lastReady.get(definition)?.get(field)
    return index === undefined || this.mayLackOwnWrites(definition, index, reader) ? undefined : index
  }

  /**
   * A transaction searches by the shape in its snapshot, but writes by the newest shape. So it can use an index only if
   * the index is ready in both, and if its own writes cannot have added a wrong type.
   */
  private mayLackOwnWrites(definition: AnyCollection, index: ReadyIndex, { isolation }: ShapeReader): boolean {
    const newest = isolation === undefined ? undefined : this.shapes.newestOf(definition.name)
    if (newest === undefined || newest.changes < index.changes) return false
    if (!index.hasOtherTypes && index.stated.some((one) => isInDoubt(newest, one))) return true
    return newest.changes > index.changes && searchedIn(newest, definition, index.need) !== index.field
  }

  /** Discards the results of `likelyIndex`. Called when a reader has found a different shape. */
  onOtherShape(definition: AnyCollection): void {
    this.lastReady.delete(definition)
  }

  /**
   * Checks that the definition still fits the shape that the reader sees. A newer program writes rows in its version
   * without waiting for the lease, and an older program's index can lack those rows. So each search also reads the
   * shape, concurrently with its first entries. The same holds for a value of another type, unless the search is for
   * equal values. Returns undefined if the check has completed synchronously.
   */
  checkVersion(
    definition: AnyCollection,
    index: ReadyIndex,
    reader: KvSnapshot,
    isForValues: boolean
  ): Promise<void> | undefined {
    const check = (bytes: Uint8Array | undefined): undefined => {
      if (bytes === undefined || equalBytes(bytes, index.shapeBytes)) return
      const shape = decodeShape(definition.name, bytes)
      checkFit(shape, definition)
      if (isForValues || index.hasOtherTypes) return
      const mistyped = index.stated.find((one) => isInDoubt(shape, one))
      if (mistyped === undefined) return
      this.onOtherShape(definition)
      const { field, stated } = mistyped
      const problem = `${field} must be ${stated}, but a program has written another type. db.checkIndexes(collection) lists such rows`
      throw new CollectionError("invalid-value", problem, { collection: definition.name, field })
    }
    const reading = read(reader, index.shapeKey)
    return reading instanceof Promise ? reading.then(check) : check(reading)
  }
}
