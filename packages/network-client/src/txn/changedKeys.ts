/**
 * A conflict names only one key. If that differs from run to run, as the index entries of a hot row do, a turn at it is of no use.
 * So after a further loss the client looks for the keys that both runs have written, and that others have changed.
 */
import { mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { isSameValue } from "./checkReads.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"

/** Each key is read twice. */
const comparedKeysMax = 1_024

/** The keys of a run that `changedKeys` can compare. */
export const writtenKeys = ({ writes }: OpenTransaction): ReadonlyArray<Uint8Array> =>
  writes
    .mutations()
    .slice(0, comparedKeysMax)
    .map(({ key }) => key)

/** Those of the keys whose value now differs from that in the snapshot of the run. */
export const changedKeys = Effect.fnUntraced(
  function* (
    open: OpenTransaction,
    keys: ReadonlyArray<Uint8Array>
  ): Effect.fn.Return<ReadonlyArray<Uint8Array>, KvError> {
    if (open.startTs === undefined) return []
    const items = keys.map((key) => ({ key }))
    const before = yield* open.readsAt(open.startTs).batchGet(items)
    const now = yield* open.readsAt(yield* open.parts.timestamp(open.deadlineMs)).batchGet(items)
    return keys.filter((key) => !isSameValue(before.get(mapKey(key)), now.get(mapKey(key))))
  },
  // The versions of the snapshot may be deleted by now. The next run does not need them.
  Effect.catchIf(
    ({ reason }) => reason === "refused",
    () => Effect.succeed([])
  )
)
