import { entrySum, groupSum, rowSum } from "@reefkv/engine"

/**
 * SQL functions that a migration may call to compute new columns (`fills` in versions.ts). The schema itself never uses
 * these functions, so that any SQLite tool can open the files.
 */
export const fillFunctions = {
  row_sum: (key: Uint8Array, value: Uint8Array) => rowSum(key, value),
  entry_sum: (seq: number, groupId: number, index: number, term: number, kind: number, data: Uint8Array) =>
    entrySum(seq, groupId, { index, term, kind, data }),
  group_sum: (groupId: number, index: number, term: number, firstSeq: number, state: Uint8Array | null) =>
    groupSum(groupId, { index, term }, firstSeq, state ?? undefined)
}
