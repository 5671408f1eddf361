/** Keeps splitting regions at keys that are in use, and merging them again. */
import { ok } from "node:assert/strict"
import { hex, makeKeyCodec } from "@reefkv/wire"
import { Rng } from "../../../packages/sim/src/index.ts"
import { connectTo } from "./clients.ts"
import type { TikvCluster } from "./TikvCluster.ts"

const sampledKeys = 30
/** With more of our own boundaries than this, the next change is a merge. */
const boundariesMax = 4
const changesMin = 3

/** `names` has the beginnings of the names of the collections and queues that are in use. */
export const splitAndMerge = async (
  cluster: TikvCluster,
  names: ReadonlySet<string>,
  pause = () => Bun.sleep(1_000)
) => {
  const db = await connectTo(cluster)
  const codec = makeKeyCodec(cluster.options.apiVersion ?? "V1", "txn")
  const rng = new Rng("splits and merges")
  const requested = new Set<string>()
  let boundaries = new Set<string>()
  let [splits, merges] = [0, 0]
  let isOver = false
  let lastRefusal: unknown

  const change = async () => {
    const regions = await cluster.api.regions()
    const starts = regions.map(({ start_key }) => start_key.toLowerCase())
    const now = requested.intersection(new Set(starts))
    splits += now.difference(boundaries).size
    merges += boundaries.difference(now).size
    boundaries = now
    if (now.size > boundariesMax || (now.size > 0 && rng.chance(0.3))) {
      const at = starts.indexOf(rng.pick([...now]))
      const pair = { source_region_id: regions[at]?.id, target_region_id: regions[at - 1]?.id }
      await cluster.api.call("v1/operators", { name: "merge-region", ...pair })
      return
    }
    if (names.size === 0) return
    // A tuple that begins with a string begins with the byte 2.
    const range = {
      prefix: `\x02${rng.pick([...names])}`,
      keysOnly: true,
      limit: sampledKeys,
      reverse: rng.chance(0.5)
    }
    const entries = await db.raw.snapshot().scan(range).toArray()
    if (entries.length === 0) return
    const key = hex(codec.encodeRegionKey(rng.pick(entries)[0])).toLowerCase()
    if (now.has(key)) return
    requested.add(key)
    const region_id = regions[starts.findLastIndex((start) => start < key)]?.id
    await cluster.api.call("v1/operators", { name: "split-region", region_id, policy: "usekey", keys: [key] })
  }
  const running = (async () => {
    for (; !isOver; await pause()) {
      // PD refuses an operator while the region has another, or lacks a replica. `stop` checks that enough have run.
      await change().catch((error) => {
        lastRefusal = error
      })
    }
  })()
  return {
    stop: async (): Promise<string> => {
      isOver = true
      await running
      await db.close()
      const seen = `${splits} splits and ${merges} merges`
      ok(Math.min(splits, merges) >= changesMin, `only ${seen}; the last refusal: ${lastRefusal}`)
      return seen
    }
  }
}
