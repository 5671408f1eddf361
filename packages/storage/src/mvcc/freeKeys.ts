/** Checks the inserts of a large prewrite together, because an engine seeks many keys much faster in one call than one by one. */
import { kvrpcpb, timestampOf } from "@reefkv/wire"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import { isStoredDelete } from "./WriteRecord.ts"

const { Assertion, Op } = kvrpcpb

/** The minimum number of mutations for a batched check. In a smaller request, each insert is checked separately. */
export const checkedTogetherMin = 16
/** The most keys in one call of the engine. */
const seeksMax = 512

/**
 * Returns an array with a 1 at the index of each insert whose key has no version, or whose newest version is a delete
 * from before the start of the transaction. Such an insert needs no further check of versions. For a 0, the caller must
 * check the key itself.
 */
export const freeKeys = (
  { reader: { view }, startTs }: MvccTxn,
  mutations: ReadonlyArray<kvrpcpb.Mutation>,
  keys: ReadonlyArray<MvccKey>
): Uint8Array | undefined => {
  if (mutations.length < checkedTogetherMin || view.firstVersions === undefined) return undefined
  const free = new Uint8Array(mutations.length)
  for (let index = 0; index < mutations.length;) {
    const indexes: Array<number> = []
    for (; index < mutations.length && indexes.length < seeksMax; index++) {
      const { assertion, op } = mutations[index] as kvrpcpb.Mutation
      if (op === Op.Insert && assertion === Assertion.None) indexes.push(index)
    }
    if (indexes.length === 0) break
    const newest = view.firstVersions(indexes.map((at) => (keys[at] as MvccKey).stored))
    for (let i = 0; i < indexes.length; i++) {
      const row = newest[i]
      if (row === undefined || (isStoredDelete(row.value) && timestampOf(row.key) < startTs))
        free[indexes[i] as number] = 1
    }
  }
  return free
}
