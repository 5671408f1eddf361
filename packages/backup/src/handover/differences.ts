/** Compares the keys of a database with a state of its archive. The database's write gate must be closed. */
import type { WriteGate } from "@reefkv/embedded"
import type { Item } from "@reefkv/wire"
import { Effect } from "effect"
import type { BaseError } from "../base/BaseError.ts"
import { checkRange } from "../base/checkRange.ts"
import { changes, everything, join } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { writeAll } from "../endpoint/clusterData.ts"
import type { ArchivedState } from "./ArchivedState.ts"
import { checkEveryMs } from "./timing.ts"

/** Changes are written in transactions of about this size, unless they must appear together. */
export const stepBytesDefault = 4 * 1_048_576

/** Counts the keys for which the database differs from each of the given states. */
export const countOwnKeys = Effect.fnUntraced(function* (
  { data }: BackupEndpoint,
  states: ReadonlyArray<ArchivedState>,
  kinds = data.kinds
) {
  const ts = yield* data.heldTimestamp(everything)
  let count = 0
  for (const { kind, pages } of [...kinds, ...data.families]) {
    const archived = yield* Effect.forEach(states, (state) => state(kind))
    const own = join(
      archived.map((one) => changes<BaseError>(one, pages(everything, ts))),
      (found) => (found.includes(undefined) ? undefined : found[0])
    )
    for (let page = yield* own; page !== undefined; page = yield* own) count += page.length
  }
  // Have the store check for damage if there are differences. A write that the disk has lost is a difference too, and
  // must not be mistaken for an unsent write of this database.
  if (count > 0) for (const kind of kinds) yield* checkRange(kind, everything, ts)
  return count
}, Effect.scoped)

/**
 * Writes the differences in steps of `stepBytes`. If there is more than one step, `mixed` makes reads wait from the
 * first step until the last one has been written, which can be in a later call.
 */
export const adoptTransactionalKeys = Effect.fnUntraced(function* (
  { data }: BackupEndpoint,
  state: ArchivedState,
  { mixed, stepBytes = stepBytesDefault }: { readonly mixed?: WriteGate["mixed"]; readonly stepBytes?: number } = {}
) {
  const txn = data.kindsFor(["txn"])[0]!
  const needed = changes<BaseError>(txn.pages(everything, yield* data.heldTimestamp(everything)), yield* state("txn"))
  const items: Array<Item> = []
  let bytes = 0
  for (let page = yield* needed; page !== undefined; page = yield* needed) {
    for (const item of page) {
      items.push(item)
      bytes += item.key.length + (item.value?.length ?? 0)
      if (bytes < stepBytes) continue
      mixed?.begin(yield* data.timestamp)
      yield* txn.write(items.splice(0))
      bytes = 0
    }
  }
  yield* txn.write(items)
}, Effect.scoped)

export const adoptRawKeys = Effect.fnUntraced(function* ({ data }: BackupEndpoint, state: ArchivedState) {
  for (const raw of [...data.kindsFor(["raw"]), ...data.families]) {
    yield* writeAll(raw, changes<BaseError>(raw.pages(everything, 0n), yield* state(raw.kind)), () => {})
  }
}, Effect.scoped)

/**
 * Returns false only if the store's commit feed shows that no transaction has committed after `sinceTs`. This reads
 * nothing from the archive.
 */
export const mayHaveCommits = Effect.fnUntraced(
  function* ({ data }: BackupEndpoint, sinceTs: bigint | undefined) {
    if (sinceTs === undefined || data.openCommitFeed === undefined) return true
    const feed = yield* data.openCommitFeed(sinceTs, () => {})
    const ts = yield* data.timestamp
    feed.demand(ts)
    while (!feed.hasReached(ts)) yield* Effect.sleep(checkEveryMs)
    const { changes, untilTs } = yield* feed.take
    return changes.length > 0 || untilTs < ts
  },
  Effect.scoped,
  Effect.catchIf(
    ({ reason }) => reason === "too-old",
    () => Effect.succeed(true)
  )
)
