/**
 * TiKV panics when it applies two records of one key in one write, and at an empty atomic batch. Both were seen with 8.5.7.
 * Source: tikv `components/resolved_ts/src/cmd.rs`, `group_row_changes`.
 */
import { mapKey } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

export const fatalWrites: Behaviour = (tikv) => {
  const checkKeys = (request, next, { method }) => {
    const keys: ReadonlyArray<Uint8Array> = request.keys ?? request.mutations.map(({ key }) => key)
    if (new Set(keys.map((key) => mapKey(key))).size < keys.length)
      tikv.forbid(`a repeated key ends a TiKV store, in ${method.name}`)
    return next(request)
  }
  return {
    calls: {
      KvPessimisticLock: checkKeys,
      KvPrewrite: checkKeys,
      KvCommit: checkKeys,
      KvBatchRollback: checkKeys,
      KvResolveLock: checkKeys,
      RawBatchPut: (request, next) => {
        if (request.forCas && request.pairs.length === 0) tikv.forbid("an empty atomic RawBatchPut ends a TiKV store")
        return next(request)
      }
    }
  }
}
