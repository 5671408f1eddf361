/**
 * Searches for one mutant in a process of its own, because a mutant must be planted before the changed files are imported:
 *
 *   bun one.ts NAME [WORKLOAD [SEEDS]]
 *
 * Prints a `Found` as one line of JSON.
 */
import type { Found } from "./hunt.ts"
import { mutants } from "./mutants.ts"
import { plantMutant } from "./plant.ts"

/**
 * The maximum number of seeds to try per mutant. If no seed finds the bug, the mutant's workload is not specific
 * enough.
 */
const seedsMax = 300

const [name = "", workloadName, seedsText] = process.argv.slice(2)
const seeds = seedsText === undefined ? seedsMax : Number(seedsText)
const mutant = mutants.find((one) => one.name === name)
if (mutant === undefined || !plantMutant(name)) throw new Error(`no mutant ${name}`)
const { runners } = await import("../runners.ts")
const workload = runners.find((one) => one.name === (workloadName ?? mutant.workload))
if (workload === undefined) throw new Error(`no workload ${workloadName ?? mutant.workload}`)

const hunt = async (): Promise<Found> => {
  let virtualMs = 0
  for (let seed = 1; seed <= seeds; seed++) {
    const result = await workload.run(seed)
    virtualMs += result.virtualMs
    if (result.failure !== undefined) return { seed, runs: seed, virtualMs, says: result.failure }
  }
  return { runs: seeds, virtualMs, says: "" }
}
console.log(JSON.stringify(await hunt()))
