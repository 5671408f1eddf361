/** The steps of `unsafe remove-failed-stores`. They keep no state, so the command can be killed and run again. */
import { counted } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { type Outcome, storeRequests } from "./carryOut.ts"
import { type Kept, type Lost, planRecovery } from "./plan.ts"
import { checkFailed, readSituation } from "./situation.ts"

export interface RecoveryOptions {
  readonly ids: ReadonlyArray<number>
  readonly createsEmpty: boolean
  readonly onKept?: (kept: Kept, count: number, total: number) => void
}
export type Recovered = Effect.Success<ReturnType<typeof carryOutRecovery>>

export const dryRun = Effect.fnUntraced(function* (access: ClusterAccess, ids: ReadonlyArray<number>) {
  yield* checkFailed(access, ids)
  const { known, replicas } = yield* readSituation(access, new Set(ids))
  return planRecovery(new Set(ids), known, replicas)
})

const lookMs = 300
/** The command fails after this time without progress. It can then be repeated. */
const stillMs = 60_000

/**
 * Repeats `step` until it returns undefined instead of a reason to wait. If there is no progress for `stillMs`, it
 * fails with the last reason.
 */
const untilDone = <E, R>(
  access: ClusterAccess,
  step: (onProgress: () => void) => Effect.Effect<string | undefined, E, R>
) =>
  Effect.gen(function* () {
    let stillSince = access.nowMs()
    const onProgress = () => {
      stillSince = access.nowMs()
    }
    for (;;) {
      const reason = yield* step(onProgress)
      if (reason === undefined) return
      if (access.nowMs() - stillSince > stillMs) {
        return yield* new CtlError({ message: `no progress for a minute: ${reason}. The command can be repeated` })
      }
      yield* Effect.sleep(lookMs)
    }
  })

export const carryOutRecovery = Effect.fnUntraced(function* (
  access: ClusterAccess,
  { createsEmpty: isCreating, ids, onKept }: RecoveryOptions
) {
  const failed = new Set(ids)
  // Remove the lost stores first, so that they cannot rejoin with stale data.
  for (const id of ids) {
    const { store } = yield* access.store(id)
    // An earlier, interrupted run may have removed the store already.
    if (store.state_name !== "Tombstone") yield* access.buryStore(id)
  }
  const recovery = storeRequests(access, yield* access.clusterId)
  const kept = new Map<number, Kept>()
  const created: Array<Lost> = []
  let lost: ReadonlyArray<Lost> = []
  // Each round reads the cluster again, because a recovered replica may apply a split from its log, and the new regions
  // have no quorum either.
  yield* untilDone(
    access,
    Effect.fnUntraced(function* (onProgress) {
      const { known, left, replicas } = yield* readSituation(access, failed)
      const plan = planRecovery(failed, known, replicas)
      let waiting: Outcome
      for (const one of plan.kept) {
        const store = left.find(({ store }) => store.id === one.storeId)
        const outcome = store === undefined ? undefined : yield* recovery.keep(store, one)
        if (outcome === undefined) {
          kept.set(one.regionId, one)
          const total = new Set([...kept.keys(), ...plan.kept.map(({ regionId }) => regionId)]).size
          onKept?.(one, kept.size, total)
          onProgress()
        } else waiting = { ...outcome, reason: `region ${one.regionId} on store ${one.storeId}: ${outcome.reason}` }
      }
      if (plan.kept.length > 0) return waiting?.reason ?? "the regions start"
      lost = plan.lost
      if (lost.length > 0 && isCreating) {
        for (const one of lost) {
          // Try the stores in turn. A store refuses if it has a replica that overlaps the range.
          for (const store of left) {
            waiting = yield* recovery.create(store, one)
            if (waiting !== undefined) continue
            created.push(one)
            onProgress()
            break
          }
        }
        return waiting?.reason ?? "the new regions start"
      }
      const unknown = planRecovery(failed, known, []).lost.filter(
        ({ regionId }) => !lost.some((one) => one.regionId === regionId)
      )
      return unknown.length === 0
        ? undefined
        : `the scheduler has no report of ${counted(unknown.length, "region")} yet`
    })
  )
  return { kept: [...kept.values()], created, lost }
})
