/** Lists the rows whose parent is missing. This needs only the collection's stored shape, and not its definition. */
import type { KvSnapshot } from "@reefkv/client"
import { type KeyPart, unpackKey } from "../../format/key.ts"
import { rowsOf, tuplesWith } from "../../format/layout.ts"
import { read, smallReadMax } from "../../store/read.ts"
import { held, scanRows } from "../../store/storedRows.ts"
import { readShape } from "../shapes/storedShape.ts"
import { canBeParent, parentLinksOf } from "./parentLinks.ts"

export interface Orphan {
  /** The key of the row. */
  readonly key: ReadonlyArray<KeyPart>
  /** The name of the collection that the row refers to. */
  readonly parent: string
  /** The key that the row refers to. Either no parent has that key, or the parent has a TTL. */
  readonly parentKey: ReadonlyArray<unknown>
}

export interface ReferenceReport {
  /** The number of rows that were checked. */
  readonly rows: number
  /** The number of references to missing parents. */
  readonly missing: number
  /** The first 1,000 references to missing parents, in the order of the rows' keys. */
  readonly orphans: ReadonlyArray<Orphan>
}

const orphansMax = 1_000

/**
 * Checks all rows of the collection in the snapshot. The shape is read directly, without waiting for a shape lease. A
 * collection without a stored shape has no rows.
 */
export const findOrphans = (snapshot: KvSnapshot, collection: string, signal?: AbortSignal): Promise<ReferenceReport> =>
  held(snapshot, async () => {
    const report = { rows: 0, missing: 0, orphans: [] as Array<Orphan> }
    const shape = await readShape(snapshot, collection)
    if (shape === undefined) return report
    const { key: keyTypes, references = [] } = shape
    const prefix = rowsOf(collection)
    for await (const page of scanRows(snapshot, tuplesWith(prefix), undefined)) {
      signal?.throwIfAborted()
      report.rows += page.length
      const all = page.flatMap(({ key, row }) => parentLinksOf(references, keyTypes, key.subarray(prefix.length), row))
      for (let at = 0; at < all.length; at += smallReadMax) {
        const links = all.slice(at, at + smallReadMax)
        const keys = links.map(({ key }) => key)
        const parents = await read(snapshot, keys)
        for (const [i, { packed, parts, reference }] of links.entries()) {
          if (canBeParent(parents[i])) continue
          report.missing += 1
          if (report.missing > orphansMax) continue
          report.orphans.push({ key: unpackKey(packed, keyTypes), parent: reference.parent, parentKey: parts })
        }
      }
    }
    return report
  })
