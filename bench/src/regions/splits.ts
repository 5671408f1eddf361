/** `bench split --systems`: requested splits under writes, measured from outside. Each round has a new cluster, which runs alone. */
import { connect } from "@reefkv/client"
import { openControl } from "../cluster/control.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { startServers } from "../cluster/startServers.ts"
import type { Entrant } from "../cluster/systems.ts"
import { keyOf, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { sized } from "../tiny.ts"
import { type Comparison, type ComparisonOptions, compare, timeoutMs } from "./comparison.ts"
import { longestWrite } from "./longestWrite.ts"
import { splitAt } from "./splitAt.ts"

export const splitParts = ["one", "many"] as const
type Options = ComparisonOptions<(typeof splitParts)[number]>

const singleSplits = sized(10, 1)
const warmUpMs = sized(1_000, 10)
/** The writes go on for this long after a split, so that the client meets the new regions. */
const afterSplitMs = 100
const valueBytes = 256

const measure = async (entrant: Entrant, { parts, regions, stores }: Options, { directory, record }: Comparison) => {
  await using stack = new AsyncDisposableStack()
  const { address } = stack.use(await startServers(entrant, stores, directory))
  await keepRegions({ schedulerAddress: address })
  const control = stack.adopt(await openControl(address), (one) => one.close())
  const kv = stack.adopt(await connect(address, { timeoutMs }), (one) => one.close())
  const random = seededRandom(seedDefault)
  const nextValue = valuesOf(random, valueBytes)
  let lastSplit = 0
  /** Writes into all parts that the next `count` splits make of the last region. The callers share no key. */
  const writerFor = (count: number) => (caller: number) => {
    const key = Uint8Array.of(...keyOf(lastSplit + Math.floor(random() * (count + 1))), caller)
    return kv.transaction((tx) => tx.put(key, nextValue()))
  }
  const split = async (label: string, count: number) => {
    const keys = Array.from({ length: count }, (_, i) => keyOf(lastSplit + 1 + i))
    const longestMs = await longestWrite(writerFor(count), async () => {
      const startMs = performance.now()
      await splitAt(control, keys)
      record(entrant.name, `${label}: until known, ms`, performance.now() - startMs)
      await Bun.sleep(afterSplitMs)
    })
    record(entrant.name, `${label}: longest write, ms`, longestMs)
    lastSplit += count
  }
  await longestWrite(writerFor(regions), () => Bun.sleep(warmUpMs))
  record(entrant.name, "no split: longest write, ms", await longestWrite(writerFor(1), () => Bun.sleep(afterSplitMs)))
  if (parts.includes("one")) for (let i = 0; i < singleSplits; i++) await split("one split", 1)
  if (parts.includes("many")) await split(`${regions} splits`, regions)
}

export const compareSplits = (options: Options): Promise<void> =>
  compare("split", options, async (comparison) => {
    for (let round = 0; round < options.rounds; round++) {
      for (const entrant of comparison.entrants) await measure(entrant, options, comparison)
    }
  })
