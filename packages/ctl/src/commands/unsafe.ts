/**
 * `unsafe remove-failed-stores`: recovers regions that lost their quorum because stores are lost permanently. The name
 * comes from pd-ctl. See docs/decisions/0021-lost-quorum.md.
 */

import { plural } from "@reefkv/backup/internal/data"
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { Progress } from "../Progress.ts"
import { makeRecovery, type Outcome } from "../recovery/carryOut.ts"
import { describePlan, lostText } from "../recovery/describePlan.ts"
import { type Kept, type Lost, planRecovery } from "../recovery/plan.ts"
import { checkFailed, readSituation } from "../recovery/situation.ts"
import { clusterHealth, pdApi, print } from "../root.ts"
import { resumeReplicas } from "./resumeReplicas.ts"

const lookMs = 300
/** The command fails after this time without progress. It can then be repeated. */
const stillMs = 60_000

/**
 * Repeats `step` until it returns undefined instead of a reason to wait. If there is no progress for `stillMs`, it
 * fails with the last reason.
 */
const untilDone = <E, R>(step: (onProgress: () => void) => Effect.Effect<string | undefined, E, R>) =>
  Effect.gen(function* () {
    let stillSince = performance.now()
    const onProgress = () => {
      stillSince = performance.now()
    }
    for (;;) {
      const reason = yield* step(onProgress)
      if (reason === undefined) return
      if (performance.now() - stillSince > stillMs) {
        return yield* new CtlError({ message: `no progress for a minute: ${reason}. The command can be repeated` })
      }
      yield* Effect.sleep(lookMs)
    }
  })

const recoverAll = Effect.fnUntraced(function* (failed: ReadonlySet<number>, isCreating: boolean) {
  const recovery = yield* makeRecovery(BigInt((yield* clusterHealth).cluster_id))
  const progress = new Progress("recovery")
  const kept = new Map<number, Kept>()
  const created: Array<Lost> = []
  let lost: ReadonlyArray<Lost> = []
  // Each round reads the cluster again, because a recovered replica may apply a split from its log, and the new regions
  // have no quorum either.
  yield* untilDone(
    Effect.fnUntraced(function* (onProgress) {
      const { known, left, replicas } = yield* readSituation(failed)
      const plan = planRecovery(failed, known, replicas)
      let waiting: Outcome
      for (const one of plan.kept) {
        const store = left.find(({ store }) => store.id === one.storeId)
        const outcome = store === undefined ? undefined : yield* recovery.keep(store, one)
        if (outcome === undefined) {
          kept.set(one.regionId, one)
          const total = new Set([...kept.keys(), ...plan.kept.map(({ regionId }) => regionId)]).size
          progress.show(kept.size, total, `region ${one.regionId}`)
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
      return unknown.length === 0 ? undefined : `the scheduler has no report of ${plural(unknown.length, "region")} yet`
    })
  )
  progress.end()
  return { kept: [...kept.values()], created, lost }
})

const removeFailedStores = Command.make(
  "remove-failed-stores",
  {
    ids: Argument.Int("store").pipe(Argument.withDescription("The ids of all lost stores"), Argument.atLeast(1)),
    dryRun: switchFlag("dry-run", "Change nothing. Show what would be done, and what may be lost"),
    acceptLoss: switchFlag("accept-loss", "Carry out the recovery, and accept the loss of data. This cannot be undone"),
    createEmpty: switchFlag("create-empty", "Create empty regions for the key ranges that have no replica left")
  },
  Effect.fnUntraced(function* ({ acceptLoss, createEmpty, dryRun, ids }) {
    const failed = new Set(ids)
    yield* checkFailed(ids)
    const { known, replicas } = yield* readSituation(failed)
    const plan = planRecovery(failed, known, replicas)
    if (dryRun || !acceptLoss) {
      yield* print({ failed_store_ids: ids, ...plan }, () => describePlan(ids, plan))
      if (dryRun) return
      return yield* new CtlError({ message: "nothing was changed. To accept this, add --accept-loss" })
    }
    const api = yield* pdApi
    // Remove the lost stores first, so that they cannot rejoin with stale data.
    for (const id of ids) {
      const { store } = yield* api.store(id)
      // An earlier, interrupted run may have removed the store already.
      if (store.state_name !== "Tombstone") yield* api.buryStore(id)
    }
    const done = yield* recoverAll(failed, createEmpty)
    yield* print({ failed_store_ids: ids, ...done }, () =>
      [
        `${plural(done.kept.length, "region")} recovered${done.created.length === 0 ? "" : `, ${done.created.length} recreated without data`}.`,
        ...(done.lost.length === 0
          ? [
              "All keys can be read and written again. `ctl status` shows whether more stores are needed to replace the lost replicas."
            ]
          : [
              "No replica is left of these keys. Repeat the command with --create-empty to make them writable again:",
              lostText(done.lost)
            ])
      ].join("\n")
    )
    if (done.lost.length > 0) return yield* new CtlError({ message: "" })
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Recover the regions that have lost their quorum because stores are lost permanently. Acknowledged writes may be lost"
  ),
  Command.withExamples([
    { command: "ctl unsafe remove-failed-stores 4 5 --dry-run", description: "See what may be lost" },
    { command: "ctl unsafe remove-failed-stores 4 5 --accept-loss", description: "Carry out the recovery" }
  ])
)

export const unsafe = Command.make("unsafe").pipe(
  Command.withDescription("Recover a cluster when nothing else helps. These commands may lose data"),
  Command.withSubcommands([removeFailedStores, resumeReplicas])
)
