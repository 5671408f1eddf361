/**
 * Checks the value of a `put`. Fresh input gets the schema's output. A value that was made from a read keeps the parts that it
 * passes on. That read is, in this order:
 *
 * 1. the one whose objects the value holds;
 * 2. a read of the same key in this transaction;
 * 3. an earlier read of the same key, if the stored row still has these parts. If it does not, the write is refused: new input
 *    must not bring back a right that was revoked;
 * 4. a read of another key in this transaction, with an equal value. A value that is only alike is refused.
 *
 * Neither refusal applies if the key was read, and its stored row leads to the same output.
 */
import { decodeRow, join, rowsOf } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual, orElse, ownCopyOf } from "../schemas/compare.ts"
import { copyWithStamps, hasStamps } from "../schemas/origins.ts"
import { closestOf, marksIn, mayBePassedOn, provenBaseOf, replacing } from "../schemas/passedOn.ts"
import { awaited, run, type Steps } from "../schemas/steps.ts"
import { inDoubt, validatedNow, type Wait } from "../schemas/validated.ts"
import { isFields, tried } from "../schemas/withDefaults.ts"
import { lookalikesOf, RememberedRow, readRowsOf, storedReadOf } from "./handedOut.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import type { ReadRow, ReadRows } from "./ReadRows.ts"
import type { AnyCollection } from "./shapes.ts"

/** Works like `validatedNow`, but also returns a promise if it must wait for the stored row. Without `access` the value is fresh. */
export const putValue = <A>(
  access: ReadAccess | undefined,
  definition: AnyCollection,
  packed: Uint8Array,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: unknown) => A,
  wait?: Wait
): A | Promise<A> => {
  const { schema } = definition
  // The validation reports a getter that throws.
  const reads =
    access !== undefined && mayBePassedOn(schema, value)
      ? orElse(() => readsFor(access, definition, packed, value), undefined)
      : undefined
  if (reads === undefined) return validatedNow(schema, value, details, use, wait)
  const output = run(outputOf(reads, definition, value, details))
  return output instanceof Promise ? (wait?.(output) ?? output).then(use) : use(output)
}

/** Undefined if no read can have led to the value. */
const readsFor = (access: ReadAccess, definition: AnyCollection, packed: Uint8Array, value: unknown) => {
  const { migrations, name, schema } = definition
  const [ofDatabase, ofTransaction] = [readRowsOf(access.shapes, definition), readRowsOf(access, definition)]
  const isStamped = hasStamps(value)
  if (ofDatabase === undefined && !isStamped) return undefined
  const key = join(rowsOf(name), packed)
  const id = mapKey(key)
  // Only the layouts above the bound share their reads with definitions that have more migrations.
  const readsIn = (rows: ReadRows | undefined): ReadonlyArray<ReadRow> =>
    (rows?.versionsOf(id) ?? [])
      .filter(({ version }) => version <= migrations.length)
      .map((read) => new RememberedRow(definition, read))
  const [own, earlier] = [readsIn(ofTransaction), readsIn(ofDatabase)]
  const isForgotten = earlier.length === 0 && ofDatabase?.mayHaveForgotten(id) === true
  const ownAlike = isFields(value) ? lookalikesOf(access, schema)?.find(value) : undefined
  const alike = ownAlike ?? (isFields(value) ? lookalikesOf(access.shapes, schema)?.find(value) : undefined)
  if (!isStamped && !isForgotten && own.length + earlier.length === 0 && alike === undefined) return undefined
  return { access, alike, earlier, isForgotten, isStamped, key, own, ownAlike }
}

type Reads = NonNullable<ReturnType<typeof readsFor>>

const orFresh = "If it is new input, pass { fresh: true }"

function* outputOf(
  reads: Reads,
  definition: AnyCollection,
  given: unknown,
  details: CollectionErrorDetails
): Steps<unknown> {
  const { schema } = definition
  const proven = reads.isStamped ? yield* provenBaseOf(schema, given) : undefined
  if (proven !== undefined) return (yield* replacing(schema, proven, given, details)).value

  let value = given
  let certain = reads.own
  if (reads.isForgotten && certain.length === 0) {
    // The program may change its value while the stored row is read.
    value = copyWithStamps(given)
    const result = yield* awaited(tried(schema, ownCopyOf(value)))
    const fresh = result?.issues === undefined ? result : undefined
    if (fresh !== undefined && isEqual(fresh.value, value)) return fresh.value
    certain = yield* storedRow(reads, definition)
    const isFresh =
      !reads.isStamped && reads.alike === undefined && (yield* closestOf(certain, schema, value)) === undefined
    if (fresh !== undefined && isFresh) return fresh.value
  }
  const base = yield* closestOf(
    [...certain, ...reads.earlier, ...(reads.alike === undefined ? [] : [reads.alike])],
    schema,
    value
  )
  const isMoved = base !== undefined && base.origin === reads.ownAlike && isEqual(base.stored, value)
  const isCertain = base === undefined || isMoved || certain.includes(base.origin)
  // A transform may change its input in place.
  const input = isCertain ? undefined : copyWithStamps(value)
  const { kept, value: output } = yield* replacing(schema, base?.stored, value, details)
  if (kept === undefined || isCertain) return output
  const own = ownCopyOf(output)
  const isOfKey = reads.earlier.includes(base.origin)
  const [row] = certain.length + reads.earlier.length > 0 ? yield* storedRow(reads, definition) : []
  if (row !== undefined) {
    const stored = yield* awaited(row.value())
    const marks = marksIn(schema, stored)
    if (isOfKey && base.shared.every((mark) => marks.has(mark))) return own
    if (yield* leadsTo(own, replacing(schema, stored, input, details))) return own
  }
  if (!isOfKey) {
    throw inDoubt(
      kept,
      `may be copied from a row with another key, and the schema would change it. For a copy, pass the object that was read, as in Object.assign(row, changes). ${orFresh}`,
      details
    )
  }
  throw inDoubt(
    kept,
    `is as an earlier read returned it, but the row has changed since. Use update, or read and put in one transaction. ${orFresh}`,
    details
  )
}

/** False also if the schema refuses the value on this way. */
function* leadsTo(output: unknown, way: ReturnType<typeof replacing>): Steps<boolean> {
  try {
    return isEqual((yield* way).value, output)
  } catch (error) {
    if (error instanceof CollectionError) return false
    throw error
  }
}

/** The most keys of one request for stored rows. */
const batchKeysMax = 512

interface Batch {
  readonly keys: Array<Uint8Array>
  readonly values: Promise<ReadonlyArray<Uint8Array | undefined>>
}

/** The rows of a `putMany` share their requests. */
const batches = new WeakMap<ReadAccess, Batch>()

const readInBatch = (access: ReadAccess, key: Uint8Array): Promise<Uint8Array | undefined> => {
  let batch = batches.get(access)
  if (batch === undefined || batch.keys.length === batchKeysMax) {
    const keys: Array<Uint8Array> = []
    const values = Promise.resolve().then(() => {
      batches.delete(access)
      return access.reader().getMany(keys)
    })
    batch = { keys, values }
    batches.set(access, batch)
  }
  const index = batch.keys.push(key) - 1
  return batch.values.then((values) => values[index])
}

/** Empty if there is none. */
function* storedRow({ access, key }: Reads, definition: AnyCollection): Steps<Array<RememberedRow>> {
  const now = access.getNow(key)
  const bytes = now === undefined ? yield* awaited(readInBatch(access, key)) : now.value
  return bytes === undefined ? [] : [new RememberedRow(definition, storedReadOf(decodeRow(bytes), key))]
}
