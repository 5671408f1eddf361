/**
 * Checks that every change that the cluster needs either finishes or is reported as a problem in the cluster's status.
 * The needed changes are derived from the stores' own state, their disks, and the requests made to the scheduler. This
 * check does not rely on the scheduler's own checkers or on its record of the regions.
 */
import { type Problem, type SchedulerServiceShape, votersAmong } from "@reefkv/scheduler"
import type { Cluster } from "@reefkv/sim"
import { isInJointState, isVoter, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { RunOptions } from "../workloads/options.ts"

/** The part of a run that this check uses. */
interface CheckedRun {
  readonly cluster: Cluster
  readonly options: RunOptions
  until(what: string, why: () => string | undefined, boundMs: number, everyMs: number): void
  count(name: string): void
}

interface WantedChange {
  readonly what: string
  readonly isNamedBy: (problem: Problem) => boolean
}

const askEveryMs = 250
/** Extra time for elections and heartbeats, added to the time after which the status must report a stalled change. */
const slackMs = 20_000

const ofStore = (what: string, storeId: number, ...kinds: ReadonlyArray<Problem["kind"]>): WantedChange => ({
  what,
  isNamedBy: ({ kind, storeIds }) => kinds.includes(kind) && storeIds.includes(storeId)
})

const wantedChanges = (cluster: Cluster, service: SchedulerServiceShape): ReadonlyArray<WantedChange> => {
  const { evictLeaderStores, lowSpaceRatio, maxReplicas } = Effect.runSync(service.config)
  const records = Effect.runSync(service.stores).map(({ store }) => store)
  const led = cluster.knownRegions().flatMap(({ id }) => cluster.leaderOf(id) ?? [])
  const wanted: Array<WantedChange> = []
  for (const { id, state } of records) {
    if (state === metapb.StoreState.Offline) wanted.push(ofStore(`the removal of store ${id}`, id, "stalled-change"))
  }
  for (const { disk, running, storeId } of cluster.runningStores) {
    if (evictLeaderStores.includes(storeId) && led.some(({ store }) => store.storeId === storeId)) {
      wanted.push(ofStore(`the eviction of the leaders of store ${storeId}`, storeId, "stalled-change"))
    }
    if (disk.usedRatio > lowSpaceRatio && running!.router.regions().length > 0) {
      wanted.push(ofStore(`space on the disk of store ${storeId}`, storeId, "low-space", "disk-full"))
    }
  }
  const staying = cluster.stores.filter(({ leaving, wanted }) => wanted && !leaving).length
  for (const { status } of led) {
    const { id, peers } = status.region
    const replicas = Math.min(maxReplicas, staying)
    const lacksData = ({ id: peerId, storeId }: metapb.Peer): boolean => {
      const here = cluster.storeOf(storeId)?.running?.router.region(id)
      return here?.peerId !== peerId || here.role === "damaged" || here.appliedIndex < status.truncatedIndex
    }
    const what = isInJointState(status.region)
      ? "the end of its joint state"
      : peers.length < replicas || peers.length > maxReplicas || peers.filter(isVoter).length < votersAmong(replicas)
        ? "the right number of replicas"
        : peers.some(lacksData)
          ? "data on all its replicas"
          : undefined
    if (what === undefined) continue
    wanted.push({
      what: `for region ${id}, ${what}`,
      isNamedBy: ({ kind, regionIds }) => kind === "stalled-change" && regionIds.includes(id)
    })
  }
  return wanted
}

/**
 * Waits until each needed change has finished or is reported in the status, and returns the problems that report
 * unfinished changes. If no change is pending, no time passes and the status is not read.
 */
export const untilFinishedOrNamed = (run: CheckedRun): ReadonlyArray<Problem> => {
  const { cluster, options } = run
  let problems: ReadonlyArray<Problem> = []
  let wanted: ReadonlyArray<WantedChange> = []
  run.until(
    "every wanted change has finished, or the status names it",
    () => {
      const { service } = cluster.scheduler
      if (service === undefined) return "the scheduler is down"
      wanted = wantedChanges(cluster, service)
      const unnamed = wanted.find(({ isNamedBy }) => !problems.some(isNamedBy))
      if (unnamed === undefined) return undefined
      cluster.scheduler.ask((asked) =>
        Effect.map(asked.problems, (all) => {
          problems = all
        })
      )
      return `${unnamed.what} is wanted, and the status says ${JSON.stringify(problems.map(({ text }) => text))}`
    },
    2 * (options.scheduler.regionOperatorTimeoutMs ?? options.settleMs) + slackMs,
    askEveryMs
  )
  for (const _ of wanted) run.count("changesNamed")
  return problems.filter((problem) => wanted.some(({ isNamedBy }) => isNamedBy(problem)))
}
