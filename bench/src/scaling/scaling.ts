/**
 * Calls whose cost must not grow with old data, or faster than their size. Each row compares the CPU time of a small case and a
 * large one in the same run, so other load on the machine matters little.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import type { Comparison } from "./Comparison.ts"
import { manyRegions } from "./manyRegions.ts"
import { deletedRows, manyKeys, queueTraffic, versions } from "./oldData.ts"

export interface ScalingOptions {
  readonly only: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

const cases = { versions, deleted: deletedRows, queue: queueTraffic, getMany: manyKeys, regions: manyRegions }

export const benchScaling = async (options: ScalingOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const results: Array<Comparison> = []
  for (const [name, measure] of Object.entries(cases)) {
    if (!name.includes(options.only ?? "")) continue
    const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-scaling-"))
    try {
      results.push(...(await measure(directory)))
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  }
  const rows = results.map(({ largeMs, smallMs, what }) => [what, largeMs, smallMs, largeMs / smallMs])
  console.log(table(["what", "large, CPU ms", "small, CPU ms", "ratio"], rows))
  await writeJson(options.json, { bench: "scaling", environment: env, options, results })
}
