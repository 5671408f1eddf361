/** Faults of whole nodes: a store and a member of the group of schedulers fail together. Most of them hit the group's leader. */
import type { Rng } from "@reefkv/sim"
import { type Cluster, within } from "./Cluster.ts"
import type { Member } from "./Member.ts"
import { drawTimes, type FaultCounts, processFaultsOf, type Strand, strand } from "./nemesis.ts"

const answerTimeoutMs = 2_000

const nodeFaults = [
  ["kill a node", 3],
  ["kill the leading node", 4],
  ["pause a node", 2],
  ["pause the leading node", 5],
  ["stop a node", 1],
  ["stop the leading node", 2],
  ["kill two nodes", 1],
  ["pause two nodes", 1],
  ["kill all", 1]
] as const

interface SchedulerRow {
  readonly address: string
  readonly role: string
  readonly is_silent: boolean
}

const schedulersOf = async (cluster: Cluster): Promise<ReadonlyArray<SchedulerRow>> => {
  const answer = await fetch(`${cluster.schedulerUrl}/status`, {
    proxy: false,
    signal: AbortSignal.timeout(answerTimeoutMs)
  })
  if (!answer.ok) throw new Error(await answer.text())
  return ((await answer.json()) as { readonly schedulers: ReadonlyArray<SchedulerRow> }).schedulers
}

/** Undefined during an election. */
const leaderOf = async (cluster: Cluster): Promise<Member | undefined> => {
  const rows = await schedulersOf(cluster).catch(() => [])
  const address = rows.find(({ role }) => role === "leader")?.address
  return cluster.stores.find(({ name }) => cluster.addressOf(name) === address)
}

export const awaitGroup = (cluster: Cluster, timeoutMs: number): Promise<void> =>
  within(timeoutMs, "the scheduler of each node votes and answers", async () => {
    const rows = await schedulersOf(cluster)
    if (rows.filter(({ is_silent, role }) => !is_silent && role !== "learner").length === cluster.stores.length)
      return true
    throw new Error(JSON.stringify(rows))
  })

export const nodeStrand = (
  cluster: Cluster,
  rng: Rng,
  counts: FaultCounts,
  onUnclean: (what: string) => void
): Strand =>
  strand(() => {
    const name = rng.weighted(nodeFaults)
    const shuffled = rng.shuffle(cluster.stores)
    const { calmMs, durationMs } = drawTimes(rng)
    const { away, frozen, stopped } = processFaultsOf(durationMs, onUnclean)
    const run = async (): Promise<void> => {
      const leader = name.includes("leading") ? await leaderOf(cluster) : undefined
      const count = name === "kill all" ? shuffled.length : name.includes("two") ? 2 : 1
      const hit = leader === undefined ? shuffled.slice(0, count) : [leader]
      if (name.startsWith("kill")) await away(hit)
      else await Promise.all(hit.map(name.startsWith("pause") ? frozen : stopped))
    }
    return { name, calmMs, run }
  }, counts)
