/**
 * The cluster's switch for wide values (docs/internals/decisions/0039-no-cluster-version.md).
 *
 * Invariant: the switch is on disk before a store hears of it, and it never goes off. It goes on only if every store that
 * can have a replica has registered with release 0.15 or later, or if a store reports that it has the switch already.
 * A store upgrades its directory before it registers, so release 0.14 cannot run that store again.
 */
import { type metapb, predatesWideValues, RELEASE, readsWideValues } from "@reefkv/wire"
import { Effect } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { isTombstone } from "../cluster/StoreInfo.ts"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { Command } from "../records/persist.ts"
import type { Parts } from "../state/Parts.ts"
import { haveAllReported } from "./burial.ts"

const switchKey = "cluster/wide-values"
export const wideSwitchCommand: Command = { type: "record", key: switchKey, value: new TextEncoder().encode("1") }

export interface WideSwitch {
  readonly isOn: () => boolean
  /** Returns why the store must not run in this cluster any more, or undefined if it may. */
  readonly whyRefused: (store: metapb.Store) => string | undefined
  /** Call it when `wideSwitchCommand` is durable. */
  readonly onSaved: () => void
  /** Turns the switch on if that is due. `run` is what a store has just reported. */
  readonly onReport: (run: metapb.StoreRun | undefined) => Effect.Effect<void, SchedulerError>
}

/**
 * The records of the stores are not enough: if they were lost or are an older copy, a store of 0.14 may be missing from
 * them. So every region must have reported since the scheduler's start, with peers only on known stores.
 */
const areAllUpgraded = (cluster: Cluster): boolean =>
  cluster.stores.every((store) => isTombstone(store) || readsWideValues(store.meta.gitHash)) &&
  haveAllReported(cluster) &&
  cluster.gaps.parents().length === 0 &&
  !cluster.gaps.hasUnknown() &&
  [...cluster.regions.all()].every(({ meta }) =>
    meta.peers.every(({ storeId }) => cluster.store(storeId) !== undefined)
  )

export const loadWideSwitch = Effect.fnUntraced(function* ({
  changing,
  cluster,
  log
}: Parts): Effect.fn.Return<WideSwitch, SchedulerError> {
  let isOn = (yield* log.record(switchKey)) !== undefined
  const isDue = (run: metapb.StoreRun | undefined) => !isOn && (run?.hasWideValues === true || areAllUpgraded(cluster))
  const turnOn = Effect.fnUntraced(function* (run: metapb.StoreRun | undefined) {
    // Check again, because a store of 0.14 may have registered while this change waited.
    if (!isDue(run)) return
    yield* log.write([wideSwitchCommand], { sync: true })
    isOn = true
    yield* Effect.logInfo("the cluster now writes the data format of release 0.15, and refuses stores of 0.14")
  }, Effect.uninterruptible)
  return {
    isOn: () => isOn,
    whyRefused: ({ address, gitHash, id }) =>
      isOn && predatesWideValues(gitHash)
        ? `store ${id} at ${address} runs ReefKV ${gitHash}, which cannot read the data that this cluster has written since its upgrade: start the store with ${RELEASE}. See docs/guide/upgrade.md`
        : undefined,
    onSaved: () => {
      isOn = true
    },
    onReport: (run) => Effect.suspend(() => (isDue(run) ? changing(turnOn(run)) : Effect.void))
  }
})
