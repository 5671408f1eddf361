/**
 * Checks and encodes the rows of `putMany` and `insertMany`. Unless the schema is asynchronous, this happens within the
 * call, because the program may change its values afterwards. It holds the event loop, so a row gets no promise.
 */

import { errorIn } from "../../common/errors.ts"
import { partsOf } from "../../common/storedKey.ts"
import { andThen } from "../../schemas/Part.ts"
import { inputAt, packedKeyAt } from "../keys/badInput.ts"
import { PackedRows } from "../rows/PackedRows.ts"
import { type Putting, type PutValue, putValue } from "./putValue.ts"
import type { RowWriter } from "./RowWriter.ts"

/** The rows are one transaction, which is in memory until it commits. */
export const manyBytesMax = 64 * 2 ** 20

export const checkManyBytes = (collection: string, call: string, bytes: number): void => {
  if (bytes <= manyBytesMax) return
  throw errorIn(collection, `${call} accepts at most ${manyBytesMax} bytes; split the rows into several calls`)
}

/** Returns a promise only if `putValue` does. A wrong key is reported before a wrong value. */
export const encodeRows = (
  writer: RowWriter,
  putting: Putting,
  pairs: ReadonlyArray<unknown>
): PackedRows | Promise<PackedRows> => {
  const { definition, rows: prefix } = writer
  const { name: collection } = definition
  const call = `${putting.mode}Many`
  const rows = new PackedRows(pairs.length)
  let bytes = 0
  const add = (index: number, packed: Uint8Array, { encoded, origin, withBase }: PutValue): void => {
    bytes += packed.length + encoded.length
    checkManyBytes(collection, call, bytes)
    rows.set(index, packed, encoded)
    if (withBase !== undefined) rows.withBases.set(index, withBase)
    if (origin !== undefined) rows.origins.set(index, origin)
  }
  const checking: Array<Promise<void>> = []
  let wrongValue: { readonly error: unknown } | undefined
  try {
    for (let index = 0; index < pairs.length; index++) {
      const pair = pairs[index]
      if (!Array.isArray(pair) || pair.length !== 2)
        throw errorIn(collection, `${call}: a row must be [key, value] ${inputAt(index)}`)
      const key = partsOf(pair[0])
      const packed = packedKeyAt(prefix, definition, key, index)
      if (wrongValue !== undefined) continue
      const details = { collection, key }
      try {
        const adding = andThen(putValue(writer, putting, pair[1], details), (value) => add(index, packed, value))
        if (adding !== undefined) checking.push(adding)
      } catch (error) {
        wrongValue = { error }
      }
    }
    if (wrongValue !== undefined) throw wrongValue.error
  } catch (error) {
    // The call reports one error. The rejections of other rows must not count as unhandled.
    void Promise.allSettled(checking)
    throw error
  }
  return checking.length === 0 ? rows : Promise.all(checking).then(() => rows)
}
