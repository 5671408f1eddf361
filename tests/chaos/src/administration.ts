/**
 * Administration during the run: transfers leaders, removes replicas (the scheduler adds new ones, by snapshot) and
 * splits regions. Requests go directly to the scheduler. They may be rejected or time out; the run does not depend on
 * them.
 */
import type { Rng } from "@reefkv/sim"
import { type Cluster, storeCount, within } from "./Cluster.ts"
import { type FaultCounts, type Strand, strand } from "./nemesis.ts"

/** No more splits at this number of regions; more would only cost time. */
const regionsMax = 12
const answerTimeoutMs = 2_000
const calmMinMs = 500
const calmMaxMs = 3_000

type Work = "move a leader" | "take a replica away" | "split a region"
const works: ReadonlyArray<readonly [Work, number]> = [
  ["move a leader", 5],
  ["take a replica away", 2],
  ["split a region", 1]
]

export const administrationStrand = (cluster: Cluster, rng: Rng, counts: FaultCounts): Strand =>
  strand(() => {
    const name = rng.weighted(works)
    const calmMs = rng.between(calmMinMs, calmMaxMs)
    const pickedRegion = rng.below(regionsMax)
    const pickedStore = rng.below(storeCount)
    const run = async (): Promise<void> => {
      try {
        await ask(cluster, name, pickedRegion, pickedStore)
      } catch {
        // The scheduler is down or did not answer.
      }
    }
    return { name, calmMs, run }
  }, counts)

interface PdRegion {
  readonly id: number
  /** Hexadecimal. */
  readonly start_key: string
  readonly end_key: string
  readonly peers: ReadonlyArray<{ readonly store_id: number }>
}

const ask = async (cluster: Cluster, name: Work, pickedRegion: number, pickedStore: number): Promise<void> => {
  const regions = await regionsOf(cluster)
  const region = regions[pickedRegion % regions.length]
  const store = region?.peers[pickedStore % region.peers.length]?.store_id
  if (region === undefined || store === undefined) return
  const operator = operatorOf(name, region.id, store, regions.length)
  if (operator !== undefined) await post(cluster, operator)
}

const apiOf = ({ schedulerUrl }: Cluster): string => `${schedulerUrl}/pd/api/v1`

const regionsOf = async (cluster: Cluster): Promise<ReadonlyArray<PdRegion>> => {
  const answer = await fetch(`${apiOf(cluster)}/regions`, {
    proxy: false,
    signal: AbortSignal.timeout(answerTimeoutMs)
  })
  return ((await answer.json()) as { readonly regions: ReadonlyArray<PdRegion> }).regions
}
const post = async (cluster: Cluster, operator: object): Promise<void> => {
  const signal = AbortSignal.timeout(answerTimeoutMs)
  await fetch(`${apiOf(cluster)}/operators`, { method: "POST", body: JSON.stringify(operator), proxy: false, signal })
}

/** Splits the region with the transactional keys, at a key in its middle. */
export const splitTransactional = async (cluster: Cluster, timeoutMs: number): Promise<void> => {
  const before = await regionsOf(cluster)
  // Their first letter is x, and the region ends with their keyspace.
  const region = before.find(({ end_key, start_key }) => start_key.startsWith("78") && end_key.startsWith("78"))
  if (region === undefined) throw new Error("no region begins and ends with transactional keys")
  await post(cluster, { name: "split-region", region_id: region.id, policy: "scan" })
  await within(timeoutMs, "a split between transactional keys", async () => {
    return (await regionsOf(cluster)).length > before.length
  })
}

const operatorOf = (name: Work, regionId: number, store: number, regions: number): object | undefined => {
  switch (name) {
    case "move a leader":
      return { name: "transfer-leader", region_id: regionId, to_store_id: store }
    case "take a replica away":
      return { name: "remove-peer", region_id: regionId, store_id: store }
    case "split a region":
      return regions < regionsMax ? { name: "split-region", region_id: regionId, policy: "scan" } : undefined
  }
}
