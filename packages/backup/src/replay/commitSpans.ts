/**
 * Bounds how late a replaced restore can commit. A transaction may commit only within a span of timestamps after its
 * check of the fence. On a slow link it misses that limit, so it runs again with a longer span.
 *
 * Invariant: a span above the first is stored, conditionally on the fence, before a transaction uses it. An attempt that
 * reads the spans after it has taken the fence therefore knows the longest span of all earlier attempts. Each span is
 * in the name of its own record, so that a delayed request cannot replace it with a shorter one.
 */
import type { KvError } from "@reefkv/client"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { RecordChanges } from "../endpoint/BackupRecords.ts"
import type { CommitSpan } from "../endpoint/clusterData.ts"
import { restoreMarkName } from "../endpoint/restoreMark.ts"

const firstSpanMs = 2_000
/** One failure multiplies the span by at most this, because a single pause says nothing about the link. */
const growthMax = 16
const timestampPollMs = 100

/** Call it after taking the fence. `update` must be conditional on that fence, and fail if it was replaced. */
export const openCommitSpans = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  update: (changes: RecordChanges) => Effect.Effect<void, KvError>
) {
  const { data, records } = endpoint
  const prefix = `${restoreMarkName(endpoint)}-span/`
  const earlier = (yield* records.list(prefix)).map(({ name }) => name)
  const earlierMs = Math.max(firstSpanMs, ...earlier.map((name) => Number(name.slice(prefix.length))))
  const names = new Set(earlier)
  let [storedMs, wantedMs] = [firstSpanMs, firstSpanMs]
  const mutex = Semaphore.makeUnsafe(1)
  const span: CommitSpan = {
    ms: mutex.withPermit(
      Effect.gen(function* () {
        const ms = wantedMs
        if (ms === storedMs) return ms
        names.add(`${prefix}${ms}`)
        yield* update({ put: [{ name: `${prefix}${ms}`, text: "true" }] })
        storedMs = ms
        return ms
      })
    ),
    onFailed: (usedMs, takenMs) => {
      const enoughMs = Math.min(2 * takenMs, usedMs * growthMax)
      while (wantedMs < enoughMs) wantedMs *= 2
    }
  }
  /**
   * Waits until no transaction of a replaced attempt can commit above the current timestamp. Any later read then sees
   * such a commit, or prevents it.
   */
  const awaitLateCommits = Effect.gen(function* () {
    const limitTs = (yield* data.timestamp) + composeTimestamp(earlierMs, 0)
    while ((yield* data.timestamp) <= limitTs) yield* Effect.sleep(timestampPollMs)
  })
  return { span, awaitLateCommits, recordNames: () => [...names] }
})
