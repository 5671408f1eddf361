/**
 * Checks that deleted rows have no children. It probes one key range per row and reference. If it can, it first reads
 * the span of all those ranges, and probes only the rows that have an entry there. Few reads let the commit have one
 * phase.
 *
 * Invariant: the range of each deleted row lies in a read that the commit checks, with either isolation. A child that
 * commits first adds a key to that read, so the delete runs again. A child that commits later finds its parent gone
 * (checkParents.ts). The child's writer takes no part in the choice of the reads, so it can be of any release.
 */
import type { StoreTransaction } from "@reefkv/client"
import { compareBytes, mapKey } from "@reefkv/wire"
import { CollectionError, errorIn, explainMissingRight, isOutsideRights } from "../../errors/errors.ts"
import { unpackKey } from "../../format/key.ts"
import { indexOf, join, type Range, restOf, rowKeyOf, sharedRowsOf, tuplesWith } from "../../format/layout.ts"
import { describeKey } from "../../format/shown.ts"
import { type Reader, read, smallReadMax, storable } from "../../store/read.ts"
import { rowIn } from "../../store/storedRows.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import { errorFieldOf, shownFields } from "../definitions/references.ts"
import type { IncomingReference, Links, Target } from "../shapes/Target.ts"
import { refusalBetween } from "./selfRefusals.ts"

/** The keys of the rows that the call deletes, by the `mapKey` of their stored keys. */
type Deleted = ReadonlyMap<string, Uint8Array>

/** The most probes that run at the same time. */
const probesMax = 32
/**
 * Each probe, together with its repetition at the commit, extends the transaction's timeout as much as writing this
 * many keys would.
 */
const keysPerProbe = 4
/** Fewer rows get only their own probes, which then cost little more than the two reads of a span. */
const spanRowsMin = 8

/**
 * `isDirect` means that the transaction was begun only for this call. A program's transaction reads no span, because a
 * new child of another parent would make its function run again.
 */
export const checkChildren = async (
  txn: StoreTransaction,
  target: Target,
  links: Links,
  deleted: Deleted,
  isDirect: boolean
): Promise<void> => {
  const parents = [...deleted.values()]
  const incoming = await incomingReferences(target, links, parents[0] as Uint8Array)
  // Commit only while each child's index is known to stay complete, because the check at the commit uses the index to
  // find children that were added after the snapshot.
  for (const { limit } of incoming) txn.limitCommit(limit)
  txn.allowTimeFor(keysPerProbe * parents.length * incoming.length, 0)
  // After a conflict on a read, probe each row, so that steady writers of other parents' children cannot starve the call.
  const ascending = isDirect && txn.conflictingRead === undefined ? inKeyOrder(parents) : undefined
  const [view, slices] = [txn.recordedView(), new TimeSlices()]
  try {
    const suspects: Array<ReadonlySet<Uint8Array> | undefined> = []
    for (const from of incoming) suspects.push(ascending && (await parentsWithEntries(txn, view, from, ascending)))
    const probes = parents.flatMap((packed) =>
      incoming.filter((_, i) => suspects[i]?.has(packed) ?? true).map((from) => ({ packed, from }))
    )
    for (let at = 0; at < probes.length; at += probesMax) {
      if (at > 0) await slices.before(probesMax)
      const running = probes.slice(at, at + probesMax).map(async ({ from, packed }) => {
        const child = await firstChild(view, from, packed, deleted)
        if (child !== undefined) throw refusalBetween(from.child, hasChildren(target, packed, from, child))
      })
      // Wait for all probes, so that none outlives the view, and so that the error does not depend on which answer
      // arrives first.
      for (const one of await Promise.allSettled(running)) if (one.status === "rejected") throw one.reason
    }
  } finally {
    view.release()
  }
}

/**
 * Returns the keys in ascending order, if they are enough for a span and are sorted in either direction. The spans of
 * unsorted pages would overlap, so that each page would pass over the same deleted entries again.
 */
const inKeyOrder = (parents: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> | undefined => {
  if (parents.length < spanRowsMin) return undefined
  const keys = compareBytes(parents[0]!, parents[1]!) < 0 ? parents : parents.toReversed()
  return keys.every((key, i) => i === 0 || compareBytes(keys[i - 1]!, key) < 0) ? keys : undefined
}

const childrenOf = ({ child, index }: IncomingReference, parent: Uint8Array): Range =>
  storable(tuplesWith(join(index === undefined ? sharedRowsOf(child) : indexOf(child, index), parent)))

/**
 * Reads the span from the first parent's children to the last one's through `view`, and returns the parents that have
 * an entry. Returns undefined without a read of `view` if the span has too many entries, or may not be read.
 */
const parentsWithEntries = async (
  txn: StoreTransaction,
  view: Reader,
  from: IncomingReference,
  ascending: ReadonlyArray<Uint8Array>
): Promise<ReadonlySet<Uint8Array> | undefined> => {
  const [{ start }, { end }] = [childrenOf(from, ascending[0]!), childrenOf(from, ascending.at(-1)!)]
  const span = { start, end, limit: Math.min(smallReadMax, ascending.length), keysOnly: true }
  // Look without a record first, because a span that turns out to be useless must cause no conflict.
  const unrecorded = txn.unrecordedView()
  try {
    if ((await unrecorded.scan(span).toArray()).length === span.limit) return undefined
  } catch (error) {
    // The rights can cover the children of each parent, but not the keys between them.
    if (isOutsideRights(error)) return undefined
    throw error
  } finally {
    unrecorded.release()
  }
  const entries = await view.scan(span).toArray()
  const found = new Set<Uint8Array>()
  let at = 0
  for (const parent of ascending) {
    if (at === entries.length) break
    const range = childrenOf(from, parent)
    while (at < entries.length && compareBytes(entries[at]![0], range.start) < 0) at += 1
    if (at < entries.length && compareBytes(entries[at]![0], range.end) < 0) found.add(parent)
  }
  return found
}

/**
 * Returns the references that point to this collection. Rejects if any of them cannot be checked. `packed` is the key
 * of the row that the error names.
 */
const incomingReferences = async (
  { collection, keyTypes }: Target,
  links: Links,
  packed: Uint8Array
): Promise<ReadonlyArray<IncomingReference>> => {
  const row = (): string => collection + describeKey(unpackKey(packed, keyTypes))
  const reading = links.children.map((child) =>
    links.referencesFrom(child).catch((error: unknown) => {
      throw explainMissingRight(error, row(), `a delete needs the right to read ${child}, whose rows can refer to it`)
    })
  )
  const all = (await Promise.all(reading)).flat()
  for (const { child, index, reference } of all) {
    if (reference.isInKey || index !== undefined) continue
    const problem = `it cannot be deleted, because rows of ${child} can refer to it, and have no ready index on ${shownFields(reference.fields)}`
    const advice = `Call db.indexed or db.dropReference for ${child}, or db.upgrade if the index awaits a migration`
    throw errorIn(row(), `${problem}. ${advice}`, "refused")
  }
  return all
}

/**
 * Returns the stored key of the parent's first live child, if there is one. Reads more than one entry only to skip
 * children that are expired or deleted.
 */
const firstChild = async (
  view: Reader,
  from: IncomingReference,
  parent: Uint8Array,
  deleted: Deleted
): Promise<Uint8Array | undefined> => {
  const { child, index } = from
  let range = childrenOf(from, parent)
  for (let limit = 1; ; limit = Math.min(smallReadMax, 4 * limit)) {
    const entries = await read(view, { range, limit, reverse: false })
    const keys = entries.map(([key, value]) => (index === undefined ? key : rowKeyOf(child, value)))
    const rows = index === undefined ? entries.map(([, value]) => value) : await read(view, keys)
    for (const [i, key] of keys.entries()) {
      if (!deleted.has(mapKey(key)) && (await rowIn(key, rows[i], view)) !== undefined) return key
    }
    const last = entries[limit - 1]
    if (last === undefined) return undefined
    range = restOf(range, last[0])
  }
}

const hasChildren = (
  target: Target,
  packed: Uint8Array,
  { child, keyTypes, reference }: IncomingReference,
  childKey: Uint8Array
): CollectionError => {
  const row = child + describeKey(unpackKey(childKey, keyTypes, sharedRowsOf(child).length))
  return new CollectionError("has-children", `${row} refers to it by ${shownFields(reference.fields)}`, {
    collection: target.collection,
    key: unpackKey(packed, target.keyTypes),
    field: errorFieldOf(reference)
  })
}
