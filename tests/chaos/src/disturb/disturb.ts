/**
 * A disturbance that destroys nothing leaves nothing behind. The disturbances with the same number of victims make one episode,
 * in which they take turns on the same stores. After each episode, with no command except a restart, the status must be healthy,
 * no protected call may have failed, the replica moves must be within their bound, and a backup must succeed.
 */
import { join } from "node:path"
import type { Kv } from "@reefkv/client"
import { fetchJson } from "@reefkv/node/testing"
import { Rng } from "@reefkv/sim"
import { Effect } from "effect"
import { type Cluster, type ClusterSetup, within } from "../Cluster.ts"
import type { Member } from "../Member.ts"
import type { FaultCounts } from "../nemesis.ts"
import { ctl } from "../power/scenarios/ctl.ts"
import { Callers, largeRows, writeLargeRows } from "./Callers.ts"
import { type Disturbance, type DisturbanceName, disturbances } from "./disturbances.ts"

/** The defaults of production, with these exceptions. */
export const disturbedSetup: ClusterSetup = {
  hasVolumes: true,
  storeFlags: {
    "storage.api-version": "v2",
    "storage.memory": "256MiB",
    "raftstore.scrub-interval": "500ms",
    "raftstore.disk-reserve-size": "4MiB",
    "raftstore.request-timeout": "2m"
  },
  schedulerFlags: {
    // A merge would move replicas for a reason of its own.
    "schedule.merge-schedule-limit": "0",
    // A busy machine must not keep the status from being healthy.
    "schedule.slow-disk": "2s",
    "schedule.slow-network": "2s"
  }
}

/** These rows exceed the caches and memtables, so the scrub keeps reading the files. */
const rowsForReads = 50
/** One page with these rows would take more than half of a store's memory for replies. */
const rowsForLists = 200

const holdMs = [1_000, 3_000] as const
const pauseMs = [200, 1_500] as const
const superviseEveryMs = 500
/** After a disturbance that may halt replicas, the victims are restarted if the status is not healthy within this time. */
const selfHealingMs = 10_000
const healthyTimeoutMs = 180_000
/** An answer directly after a disturbance can be older than its effects. */
const healthyForMs = 2_000

export interface DisturbOptions {
  readonly names: ReadonlyArray<DisturbanceName>
  readonly repeats: number
}

export interface DisturbParts extends DisturbOptions {
  readonly cluster: Cluster
  readonly kv: Kv
  readonly seed: string
  /** Receives the disturbances by name, and what the checks have counted. */
  readonly counts: FaultCounts
  readonly print: (line: string) => void
  readonly onBroken: (what: string) => void
}

interface Status {
  readonly is_well: boolean
  readonly problems: ReadonlyArray<{ readonly kind: string; readonly text: string }>
}

/** Rejects unless the status is healthy for a while. `slow-process` has no setting, and is true on a busy machine. */
const awaitHealthy = async (cluster: Cluster, timeoutMs: number): Promise<void> => {
  let sinceMs = Infinity
  await within(timeoutMs, "the status is healthy", async () => {
    const wasSinceMs = sinceMs
    sinceMs = Infinity
    const { is_well, problems } = (await fetchJson(new URL(cluster.schedulerUrl).host, "/status")) as Status
    if (!is_well && problems.some(({ kind }) => kind !== "slow-process"))
      throw new Error(problems.map(({ text }) => text).join("; "))
    sinceMs = Math.min(wasSinceMs, performance.now())
    return performance.now() - sinceMs >= healthyForMs
  })
}

const awaitListening = (victims: ReadonlyArray<Member>): Promise<void> =>
  within(healthyTimeoutMs, "the disturbed stores run", () => victims.every(({ isListening }) => isListening))

const runEpisode = async (parts: DisturbParts, names: ReadonlyArray<DisturbanceName>): Promise<void> => {
  const { cluster, counts, onBroken, print, repeats, seed } = parts
  const count = (what: string, times: number): void => void counts.set(what, (counts.get(what) ?? 0) + times)
  const all = names.map((name): Disturbance => disturbances[name])
  const rng = new Rng(`${seed}/disturbances/${names}`)
  const victims = rng.shuffle(cluster.stores).slice(0, all[0]!.victims)
  const halts = repeats * all.filter(({ mayHalt }) => mayHalt).length
  if (victims.length === 0) await writeLargeRows(parts.kv, rowsForReads, rowsForLists)
  const regions = (await cluster.regions())[0]!.length
  const callers = await Callers.start(cluster, victims, victims.length === 0)
  const hold = async (): Promise<void> => {
    await Bun.sleep(rng.between(...holdMs))
    await callers.awaitAnswers()
  }
  for (const victim of victims) {
    victim.restartsAfterMs = all.some(({ mayExit }) => mayExit) ? superviseEveryMs : undefined
    victim.mayReportDamage ||= halts > 0
  }
  try {
    for (let repetition = 0; repetition < repeats; repetition++) {
      for (const name of names) {
        // Restarts may hit a store while it starts. Any other disturbance would then be without effect.
        if (name !== "restarts") await awaitListening(victims)
        print(`${name} ${victims.map(({ name }) => name).join(" ")}`)
        count(name, 1)
        await disturbances[name].run({ cluster, victims, rng, hold, count, onBroken })
        await Bun.sleep(rng.between(...pauseMs))
      }
    }
    await awaitListening(victims)
    if (halts > 0) {
      await awaitHealthy(cluster, selfHealingMs).catch(async () => {
        count("restarts for recovery", victims.length)
        await Promise.all(victims.map((victim) => victim.stop().then(() => victim.start())))
        await awaitListening(victims)
      })
    }
    await awaitHealthy(cluster, healthyTimeoutMs)
  } finally {
    const { excusedErrors, harmed, moves, protectedCalls } = await callers.stop()
    for (const victim of victims) victim.restartsAfterMs = undefined
    count("protected calls", protectedCalls)
    count("errors of other calls", excusedErrors)
    count("replica moves", moves)
    for (const sentence of harmed) onBroken(sentence)
    const movesMax = halts * regions * victims.length
    if (moves > movesMax) onBroken(`${names}: ${moves} replicas were moved or rebuilt, and at most ${movesMax} may be`)
  }
  const folder = join(cluster.directory, `backup-${victims.length}`)
  await ctl("--pd", cluster.endpoints.join(), "backup", folder)
  count("backups", 1)
}

/** Rejects if the cluster does not recover or a backup fails. */
export const disturb = async (parts: DisturbParts): Promise<void> => {
  // In a region of their own, the large rows are not part of the snapshots that a lagging store needs.
  await Effect.runPromise(
    parts.kv.client.splitRegions([largeRows.start, largeRows.end], { timeoutMs: healthyTimeoutMs })
  )
  await writeLargeRows(parts.kv, 0, rowsForReads)
  await awaitHealthy(parts.cluster, healthyTimeoutMs)
  for (const names of Map.groupBy(parts.names, (name) => disturbances[name].victims).values())
    await runEpisode(parts, names)
  // The last backup has read every region once more.
  await awaitHealthy(parts.cluster, healthyTimeoutMs)
}
