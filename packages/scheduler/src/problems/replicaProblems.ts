/** The texts and advice for regions whose replicas are unavailable, damaged or too few. */
import { isSalvageable } from "@reefkv/engine"
import type { StoreId } from "@reefkv/wire"
import { count, listOf } from "../common/words.ts"
import type { Problem } from "../contract/Problem.ts"
import { problem } from "./problem.ts"
import type { Survey } from "./Survey.ts"

export function* findNoQuorum({ isOutOfService, livenessOf, members, metaOf, regions }: Survey): Iterable<Problem> {
  const addressOf = (id: StoreId): string => {
    const store = members.find(({ meta }) => meta.id === id)
    return store === undefined ? `store ${id}` : `store ${id} (${store.meta.address})`
  }

  const { noQuorum } = regions
  if (noQuorum.total > 0) {
    const silent = noQuorum.stores.filter((id) => {
      const store = members.find(({ meta }) => meta.id === id)
      return store === undefined ? regions.unknownStores.has(id) : livenessOf(store) !== "alive"
    })
    const inMemory = silent.filter((id) => metaOf(id)?.isVolatile === true)
    const onDisk = silent.filter((id) => !inMemory.includes(id))
    const steps = [
      ...(onDisk.length > 0 ? [`Start ${listOf(onDisk.map(addressOf))} again, with the same data directory.`] : []),
      ...(inMemory.length > 0
        ? [
            `The data of ${listOf(inMemory.map(addressOf))} is in memory, so a restart does not bring it back. If such a store still runs, check the network to it.`
          ]
        : [])
    ]
    yield problem(
      "no-quorum",
      `${count(noQuorum, "region has", "regions have")} no quorum: reads and writes of these keys wait`,
      silent.length > 0
        ? `${steps.join(" ")} If they are lost for good: docs/guide/recovery.md, "Go on without a quorum".`
        : noQuorum.stores.some(isOutOfService)
          ? `Repair ${listOf(noQuorum.stores.filter(isOutOfService).map(addressOf))}: see the next lines.`
          : 'Too many of their replicas are damaged or on removed stores. Replicas with damaged rows vote again and are rebuilt, so wait a few minutes. If nothing changes, restart their stores, or restore a backup. If one replica is intact, you can continue with it instead: docs/guide/recovery.md, "Go on without a quorum".',
      { count: noQuorum.total, storeIds: noQuorum.stores, regionIds: noQuorum.regionIds }
    )
  }
}

export function* findDamagedReplicas({ metaOf, regions, unlessHeldUp }: Survey): Iterable<Problem> {
  const { damaged, damagedAlone, forgotten, noIntactQuorum, noQuorum } = regions
  const dependent = noIntactQuorum.total - noQuorum.total
  const stillServing =
    dependent === 0
      ? ""
      : `Damaged replicas keep voting, so that reads and writes continue in ${dependent === 1 ? "1 region" : `${dependent} regions`} without an intact majority. Keep their stores running. `
  if (damagedAlone.total > 0) {
    yield problem(
      "damaged-replica",
      `${count(damagedAlone, "region has", "regions have")} damaged data on ${listOf(damagedAlone.stores.map((id) => `store ${id}`))}, and no other voter: calls that need this data fail or return wrong results`,
      damagedAlone.stores.every((id) => isSalvageable(metaOf(id)?.engine))
        ? "Keep the store's directory. Restore a backup, or stop the store and copy what is readable with `reefkv ctl --data DIR salvage NEW_DIR`."
        : "Restore a backup. If the store has a directory, keep it.",
      {
        severity: "critical",
        count: damagedAlone.total,
        storeIds: damagedAlone.stores,
        regionIds: damagedAlone.regionIds
      }
    )
  }
  if (damaged.total > 0) {
    yield problem(
      "damaged-replica",
      `${count(damaged, "region has", "regions have")} a damaged replica on ${listOf(damaged.stores.map((id) => `store ${id}`))}`,
      `${stillServing}${unlessHeldUp("repair", "The scheduler replaces them from the other replicas, if their region still has a quorum.")} Check the disk: damage is often the first sign of a failure.`,
      { count: damaged.total, storeIds: damaged.stores, regionIds: damaged.regionIds }
    )
  }
  if (forgotten.total > 0) {
    yield problem(
      "older-copy",
      `${count(forgotten, "region has", "regions have")} a halted replica on ${listOf(forgotten.stores.map((id) => `store ${id}`))}: the data directory is an older copy`,
      `${unlessHeldUp("repair", "The scheduler replaces them from the other replicas.")} Keep the other stores running until then.`,
      { count: forgotten.total, storeIds: forgotten.stores, regionIds: forgotten.regionIds }
    )
  }
}

export function* findDownReplicas({ regions: { down } }: Survey): Iterable<Problem> {
  if (down.total > 0) {
    yield problem(
      "down-replica",
      `${count(down, "region has", "regions have")} a replica that does not answer`,
      "They still serve requests, but may stop if another store fails.",
      { count: down.total, storeIds: down.stores, regionIds: down.regionIds }
    )
  }
}

export function* findMissingReplicas({ config, regions: { missing }, unlessHeldUp }: Survey): Iterable<Problem> {
  if (missing.total > 0) {
    yield problem(
      "missing-replica",
      `${count(missing, "region has", "regions have")} fewer replicas than wanted`,
      config.haltScheduling
        ? "Scheduling is halted, so none are added."
        : unlessHeldUp(
            "missing",
            config.isolationLevel === ""
              ? "The scheduler adds them by itself."
              : `The scheduler adds them by itself, but only one in each ${config.isolationLevel}, because of isolation-level.`
          ),
      { count: missing.total, regionIds: missing.regionIds }
    )
  }
}

export function* findUnreportedRegions({ regions: { noQuorum, unreported } }: Survey): Iterable<Problem> {
  if (unreported.total > 0 && noQuorum.total === 0) {
    yield problem(
      "unreported-region",
      `${count(unreported, "region has", "regions have")} not reported since the scheduler started`,
      "Their leaders report within a heartbeat interval. If it lasts, check that all stores reach the scheduler.",
      { count: unreported.total, regionIds: unreported.regionIds }
    )
  }
}
