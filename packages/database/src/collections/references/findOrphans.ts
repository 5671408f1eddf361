/** Lists the rows that lack a parent. It needs only the stored shape. */
import type { KvSnapshot } from "@reefkv/client/facade"
import { type KeyPart, rowsOf, tuplesWith, unpackKey } from "@reefkv/format/internal"
import { read, smallReadMax } from "../../common/read.ts"
import { held, scanRows } from "../../common/storedRows.ts"
import { readShape } from "../shapes/storedShape.ts"
import { canBeParent, parentLinksOf } from "./parentLinks.ts"

export interface Orphan {
  /** The key of the row. */
  readonly key: ReadonlyArray<KeyPart>
  /** The name of the collection that it refers to. */
  readonly parent: string
  /** The key that it refers to. No row has that key, or the row has a TTL. */
  readonly parentKey: ReadonlyArray<unknown>
}

export interface ReferenceReport {
  /** The number of rows that were checked. */
  readonly rows: number
  /** How many times a row names a parent that is missing. */
  readonly missing: number
  /** The first 1,000 of those cases, in key order. */
  readonly orphans: ReadonlyArray<Orphan>
}

const orphansMax = 1_000

/** Does not wait for a shape lease. A collection without a shape has no rows. */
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
      const all = page.flatMap(([key, row]) => parentLinksOf(references, keyTypes, key.subarray(prefix.length), row))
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
