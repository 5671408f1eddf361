/** The advice to an administrator for each obstacle that blocks a change. */
import type { Obstacle } from "../cluster/wanted.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"

const adviceOn = (obstacle: Obstacle, config: SchedulerConfig): string => {
  const { isolationLevel } = config
  const where = isolationLevel === "" ? "" : ` in a ${isolationLevel} that has no other replica of these regions`
  switch (obstacle) {
    case "queue":
      return "It waits for other changes that do not finish: `ctl operators` lists them."
    case "snapshot":
    case "transfer":
      return "Check the network between the region's leader and that store, and the logs of both."
    case "slow-link":
      return "The link to that store is slower than the region's writes: give it more bandwidth, or write less until the replica has caught up."
    case "step":
      return "Repair the other problems first. If there are none, see `ctl operators` and the log of the region's leader."
    case "no-store":
      return `Add a store${where}.`
    case "silent":
      return "Start the stores that are silent or stopping."
    case "space":
      return `Free space on the stores that lack it, or add a store on another disk${where}.`
    case "recent-shortage":
      return "A store that was low on space takes replicas again when its disk has stayed below the limit for some time."
    case "isolation":
      return isolationLevel === ""
        ? `Add a store in a ${config.locationLabels[0] ?? "host"} that has no other replica of these regions.`
        : `Add a store${where}, or clear isolation-level.`
    case "extra":
      return "Extra nodes cannot take more: add a permanent node."
    case "damage":
      return "The store takes a new replica after it has deleted the damaged one. If it does not, see its log, or add a store."
    case "leader":
      return config.evictLeaderStores.length === 0
        ? "Repair one of these stores, so that it can lead."
        : "Take a store out of the list with `ctl config evict-leader-stores`, or repair one that cannot lead."
    case "unwell":
      return "Replicas move only in regions whose replicas are well: repair the other problems first."
    case "stale-peers":
      return "Stop the store. Its data is on other stores, and the removal ends when it is silent."
    case "halted":
      return "Run `ctl config halt-scheduling false`."
    case "paused":
      return "Run `ctl resume balance-region`."
    case "replica-limit":
      return "Set `ctl config replica-schedule-limit` above 0."
    case "region-limit":
      return "Set `ctl config region-schedule-limit` above 0."
    case "leader-limit":
      return "Set `ctl config leader-schedule-limit` above 0."
  }
}

/**
 * Joins the advice for all obstacles. Following one piece of advice is usually enough, because each obstacle concerns a
 * different store.
 */
export const obstacleAdvice = (obstacles: ReadonlyArray<Obstacle>, config: SchedulerConfig): string =>
  obstacles.length === 0
    ? "`ctl schedulers` shows what the scheduler is waiting for."
    : [...new Set(obstacles.map((obstacle) => adviceOn(obstacle, config)))].join(" ")

/**
 * The length at which a reason is truncated. In a large cluster a reason can be very long, because it has a clause for
 * each store.
 */
const reasonLengthMax = 700

export const shortened = (reason: string): string =>
  reason.length <= reasonLengthMax ? reason : `${reason.slice(0, reasonLengthMax)}…`
