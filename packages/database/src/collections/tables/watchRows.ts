/** Watches the changes of a collection's rows. */

import { checkOptions, checkSignal, endedBy, type Store } from "@reefkv/client"
import { CollectionError, tooLong } from "../../errors/errors.ts"
import { named } from "../../errors/namedKeys.ts"
import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { decodeRow, join, keyBytesMax, rowsOf, tuplesWith } from "../../format/layout.ts"
import type { GivenPrefix } from "../contract/arguments.ts"
import type { RowChange, RowWatch, WatchOptions } from "../contract/Table.ts"
import type { Collection } from "../definitions/Collection.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import { checkedKey } from "../keys/rowKeys.ts"
import { checkPrefixSet } from "../keys/unsetOptions.ts"
import { faultyValue, isRowFault } from "../rows/faultyValue.ts"
import { returnedValue, visibleValue } from "../rows/returnedValue.ts"
import type { Shapes } from "../shapes/shapes.ts"

export const watchRows = <K extends ReadonlyArray<KeyPart>, I, O, F extends IndexFields>(
  { shapes, store }: { readonly shapes: Shapes; readonly store: Store },
  definition: Collection<K, I, O, F>,
  options: WatchOptions<K, GivenPrefix<K>> = {}
): RowWatch<K, O> => {
  const { keyTypes, name } = definition
  checkOptions(name, options, ["prefix", "signal", "since"])
  checkPrefixSet(name, options)
  const { prefix = [], signal, since } = options
  checkSignal(name, signal)
  const rows = rowsOf(name)
  const start = join(rows, packKey(checkedKey(definition, prefix, "prefix")))
  if (start.length > keyBytesMax) {
    throw new CollectionError("invalid-key", tooLong("the prefix", start.length, keyBytesMax), { collection: name })
  }
  const range = tuplesWith(start)
  const changes = store.watch({ ...range, signal, ...(since === undefined ? {} : { since }) })
  // The casts to `K` and `O` are safe for all that was written through the collection. A faulty row gets an `error`.
  const changeOf = async (
    packed: Uint8Array,
    value: Uint8Array | undefined,
    revision: bigint
  ): Promise<RowChange<K, O>> => {
    const key = unpackKey(packed.subarray(rows.length), keyTypes) as unknown as K
    if (value === undefined) return { type: "delete", key, value, revision }
    const row = decodeRow(value)
    try {
      return { type: "put", key, value: (await returnedValue({ shapes }, definition, row, packed)) as O, revision }
    } catch (error) {
      if (!isRowFault(error)) throw error
      const faulty = await faultyValue(definition, row, packed, shapes, error)
      return { type: "put", key, value: (await visibleValue(definition, packed, faulty)) as O, revision, error }
    }
  }
  const iterate = (): AsyncIterator<RowChange<K, O>> => {
    const iterator = changes[Symbol.asyncIterator]()
    return {
      next: async () => {
        try {
          await shapes.check(definition)
          const next = await iterator.next()
          if (next.done === true) return next
          const { key, revision, value } = next.value
          return { done: false, value: await changeOf(key, value, revision) }
        } catch (error) {
          // End the watch here. A `for await` loop does not call `return` after an error, and a further `next` would
          // skip the change that could not be read.
          await iterator.return?.()
          throw named(error)
        }
      },
      // The iterator is written by hand, because the `return` of a generator would wait for the next change.
      return: async () => {
        await iterator.return?.()
        return { done: true, value: undefined }
      }
    }
  }
  return { ready: changes.ready, [Symbol.asyncIterator]: () => endedBy(signal, iterate) }
}
