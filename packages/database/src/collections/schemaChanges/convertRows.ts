/**
 * Converts all rows to another version while writes are refused. This finishes a migration that may change the values of
 * a unique field, which no index could enforce for rows of two forms.
 *
 * The invariant: from the first row in another form until all unique indexes are filled again, the shape has
 * `converting`, and only corrections commit (UnfilledUnique.ts). No row is rewritten before a dry run has passed while
 * writes were refused. Each step can be repeated after an interruption.
 */
import { CollectionError } from "../../errors/errors.ts"
import { decodeValue } from "../../format/values.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { unchangedSince } from "../definitions/references.ts"
import { explainIndexError } from "../rows/explainIndexError.ts"
import { writeRow } from "../rows/writeRow.ts"
import { checkFit, dueIn, isFreshIn, type Need, needsOf } from "../shapes/fitShape.ts"
import { stepsOf } from "../shapes/recordedSteps.ts"
import { migratedReferences, missingIn, withAdded } from "../shapes/shapeAdditions.ts"
import { refuseLostReferences } from "../shapes/storedReferences.ts"
import {
  type IndexKind,
  indexesIn,
  isDroppedIn,
  oldestFormOf,
  readShape,
  type ShapeChange,
  type StoredShape,
  suspendedIn,
  targetOf,
  updateShape,
  writtenVersionOf
} from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { Unconverted } from "../shapes/uniqueFields.ts"
import { backfill } from "./backfill.ts"
import { formIn, rowIn, tryOldForm } from "./changeVersion.ts"
import { storedTypesOf, withEmptyChecks } from "./checkTypes.ts"
import { forEachRow, type Visit } from "./forEachRow.ts"
import { IndexDryRun } from "./IndexDryRun.ts"
import type { Indexer } from "./Indexer.ts"
import { onRowRewritten } from "./RewrittenRows.ts"
import { computedUniqueIn, refuseUncomputed } from "./refuseUncomputed.ts"
import { deletingExpired } from "./reindex.ts"
import { removeIndexes } from "./removeIndexes.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/**
 * Handles the error of a schema change. If a conversion helps, it converts the rows and repeats the change. Otherwise it
 * throws the error. `target` is the version of a downgrade.
 */
export const convertAfter = async (
  error: unknown,
  indexer: Indexer,
  definition: AnyCollection,
  change: () => Promise<void>,
  target?: number
): Promise<void> => {
  const isTaken = error instanceof CollectionError && error.reason === "taken" && target === undefined
  if (!isTaken && !(error instanceof Unconverted)) throw error
  const needs = await needsOf(definition)
  let isOutdated = false
  await indexer.alone(definition.name, async (work) => {
    const shape = await readShape(work.store.snapshot(), definition.name)
    // Another process can have converted the rows while this one waited for the lock.
    isOutdated = shape === undefined || (error instanceof Unconverted && !error.isCausedBy(shape))
    if (shape === undefined || isOutdated) return
    // Release 0.13 stores such a migration at the first write. The rewrite then stops at a duplicate that may not exist,
    // as when positions shift by 1.
    const isStale = (need: Need) => need.unique && !isFreshIn(shape, { ...need, hasDefault: false })
    if (isTaken && !dueIn(shape, needs).some((need) => isStale(need) && shape.unique.includes(need.field))) throw error
    const version = target === undefined ? definition.migrations.length : Math.min(target, shape.migrations)
    await new Conversion(work, definition, needs, version).run(shape)
  })
  await (isOutdated ? change().catch((next) => convertAfter(next, indexer, definition, change, target)) : change())
}

class Conversion {
  private readonly work: ShapeWork
  private readonly definition: AnyCollection
  private readonly needs: ReadonlyArray<Need>
  private readonly version: number

  constructor(work: ShapeWork, definition: AnyCollection, needs: ReadonlyArray<Need>, version: number) {
    this.work = work
    this.definition = definition
    this.needs = needs
    this.version = version
  }

  async run(before: StoredShape): Promise<void> {
    const { definition, version, work } = this
    checkFit(before, definition)
    refuseLostReferences(before, definition, version)
    // Until the version is switched, a failure leaves the collection as it was, and the running programs go on.
    const mayUndo = (before.upgradingFrom ?? before.downgradingTo ?? suspendedIn(before)[0]) === undefined
    const withAdvice = (error: unknown): never => {
      if (error instanceof CollectionError && before.migrations < version)
        error.message += `. No row was converted. Correct or delete the row through a definition with ${before.migrations} migrations, and repeat the call`
      throw error
    }
    if (mayUndo && before.converting === undefined) await this.dryRun().catch(withAdvice)
    await this.change(() => ({ converting: "running" }))
    await outlastLease(work)
    const checkedEarly = mayUndo ? await this.dryRun().catch(this.ending(undefined)).catch(withAdvice) : undefined
    await this.change((shape) => this.switched(shape))
    await outlastLease(work)
    await this.convert(checkedEarly).catch(this.ending("stopped"))
    // Other programs refuse their writes until they have read the shape again.
    await outlastLease(work)
  }

  private async convert(checkedEarly: ReadonlySet<string> | undefined): Promise<void> {
    const { definition, version, work } = this
    const { name: collection } = definition
    const unfit = checkedEarly ?? (await this.dryRun())
    await removeIndexes(work, collection, (shape, index) => unfit.has(index.field) || isDroppedIn(shape, index))
    work.shapes.forget(collection)
    const { stored } = await work.shapes.current(collection)
    const found = stored.downgradingTo === undefined ? undefined : storedTypesOf(stored)
    const convertRow: Visit = async (txn, packed, row) => {
      // The write below lists the types of the other rows.
      if (row.version === version) return found?.note(decodeValue(row.encoded))
      const { limit, target } = await work.shapes.current(collection)
      txn.limitCommit(limit)
      // Pass the old row with the new version, so that an existing orphan does not stop the conversion.
      await writeRow(txn, target, {
        packed,
        previous: { ...row, version },
        next: await rowIn(work, definition, version, packed, row)
      })
      onRowRewritten(txn, collection)
    }
    const visitExpired = deletingExpired(work.shapes, collection)
    await forEachRow(work.store, collection, work.signal, convertRow, { visitExpired })
    const [refused] = await backfill(work, collection)
    if (refused !== undefined) throw refused.error
    await this.change((shape) => ({ ...this.finished(shape), ...(found && { types: found.listedIn(shape) }) }))
  }

  /** Throws if a converted row would not fit an index. Returns the indexes that a downgrade must remove. */
  private async dryRun(): Promise<ReadonlySet<string>> {
    const { definition, version, work } = this
    work.shapes.forget(definition.name)
    const { stored } = await work.shapes.current(definition.name)
    if (version < definition.migrations.length) return tryOldForm(work, definition, stored, version)
    const shape = this.withDeclared(stored)
    const indexes = targetOf(definition.name, shape).indexes.filter(
      ({ field, isUnique: unique }) => !isDroppedIn(shape, { field, unique })
    )
    const [formOf, computed] = [formIn(work, definition, version), computedUniqueIn(definition, indexes)]
    const trial = new IndexDryRun(work, definition, async (packed, row) => {
      const value = await formOf(packed, row)
      await refuseUncomputed(definition, computed, packed, value)
      return value
    })
    await trial.checkAll(indexes)
    await trial.refuseDuplicates(indexes).catch((error: unknown) => {
      throw explainIndexError(error, definition)
    })
    return new Set()
  }

  /** Adds the unique indexes that the definition declares. Other indexes are filled later, beside the writers. */
  private withDeclared(shape: StoredShape): StoredShape {
    const due = this.needs.filter((need) => need.unique && need.migrations <= this.version && !isDroppedIn(shape, need))
    const { adding = [], literal = [], types } = withAdded(shape, this.definition, missingIn(shape, due))
    return { ...shape, adding, literal, types }
  }

  /** Switches the written version, and takes each unique index whose values may change out of force. */
  private switched(stored: StoredShape): ShapeChange {
    const { definition, version } = this
    refuseLostReferences(stored, definition, version)
    const shape = this.withDeclared(stored)
    const [oldest, newest] = [Math.min(oldestFormOf(shape), version), Math.max(shape.migrations, version)]
    const fresh = shape.fresh.map((one) => ({ ...one, migrations: Math.min(one.migrations, oldest) }))
    const mayChange = ({ field, unique }: IndexKind) => {
      const need = { field: declaredNameOf(field), migrations: this.unchangedSince(field, newest), hasDefault: false }
      return unique && !isFreshIn({ ...shape, fresh }, need)
    }
    const rebuilt = indexesIn(shape).filter(mayChange)
    return {
      ...shape,
      migrations: newest,
      steps: writtenVersionOf(shape) < version ? stepsOf(definition, version) : shape.steps,
      downgradingTo: version < newest ? version : undefined,
      upgradingFrom: oldest,
      suspended: undefined,
      types: version < newest ? withEmptyChecks(shape) : shape.types,
      references: version < newest ? shape.references : migratedReferences(shape, definition, version),
      fresh,
      unique: shape.unique.filter((field) => !mayChange({ field, unique: true })),
      adding: [
        ...rebuilt.map(({ field, unique }) => ({ field, unique, state: "deletes" as const })),
        ...shape.adding.filter((index) => !mayChange(index))
      ]
    }
  }

  /** Records that all rows have the version, and admits writes again. */
  private finished(shape: StoredShape): ShapeChange {
    if (writtenVersionOf(shape) !== this.version) return { converting: "stopped" }
    const reached = [...new Set(indexesIn(shape).map(({ field }) => declaredNameOf(field)))]
      .map((field) => ({ field, migrations: this.unchangedSince(field, this.version), hasDefault: false }))
      .filter((one) => !isFreshIn(shape, one))
    return {
      migrations: this.version,
      downgradingTo: undefined,
      upgradingFrom: undefined,
      converting: undefined,
      fresh: [...shape.fresh.filter(({ field }) => !reached.some((one) => one.field === field)), ...reached]
    }
  }

  private unchangedSince(index: string, version: number): number {
    return unchangedSince(this.definition.migrations.slice(0, version), fieldsOf(index))
  }

  private async change(change: (shape: StoredShape) => ShapeChange): Promise<void> {
    const { definition, work } = this
    await updateShape(work.store, definition.name, (shape) => {
      checkFit(shape, definition)
      return change(shape)
    })
    work.shapes.forget(definition.name)
  }

  /** Returns an error handler that ends the refusal of all writes if a row is the cause, and throws the error again. */
  private ending(converting: "stopped" | undefined): (error: unknown) => Promise<never> {
    return async (error) => {
      if (!(error instanceof CollectionError)) throw error
      await this.change(() => ({ converting }))
      await outlastLease(this.work)
      throw error
    }
  }
}
