/**
 * Checks that deleted rows have no children. It probes one key range per row and reference, and makes the commit depend
 * on that range having no live child.
 */
import type { StoreTransaction } from "@reefkv/client/facade"
import {
  describeKey,
  indexOf,
  join,
  restOf,
  rowKeyOf,
  sharedRowsOf,
  tuplesWith,
  unpackKey
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { CollectionError, errorIn, explainMissingRight } from "../../errors/errors.ts"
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

export const checkChildren = async (
  txn: StoreTransaction,
  target: Target,
  links: Links,
  deleted: Deleted
): Promise<void> => {
  const parents = [...deleted.values()]
  const incoming = await incomingReferences(target, links, parents[0] as Uint8Array)
  // Commit only while each child's index is known to stay complete, because the check at the commit uses the index to
  // find children that were added after the snapshot.
  for (const { limit } of incoming) txn.limitCommit(limit)
  txn.allowTimeFor(keysPerProbe * parents.length * incoming.length, 0)
  const probes = parents.flatMap((packed) => incoming.map((from) => ({ packed, from })))
  const [view, slices] = [txn.recordedView(), new TimeSlices()]
  try {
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
  { child, index }: IncomingReference,
  parent: Uint8Array,
  deleted: Deleted
): Promise<Uint8Array | undefined> => {
  let range = storable(tuplesWith(join(index === undefined ? sharedRowsOf(child) : indexOf(child, index), parent)))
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
