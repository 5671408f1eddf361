/** Runs the seeds of a simulation, and makes sure that its verdict can be repeated. */
import { stripVTControlCharacters } from "node:util"
import { print } from "@reefkv/database"
import { terminalText } from "@reefkv/wire"
import { runAndBlameClocks, type Verdict } from "./blameClocks.ts"
import type { Failure } from "./Driver.ts"
import { shortened } from "./describeValue.ts"
import { noFaults } from "./Faults.ts"
import { JobOutcomes } from "./JobOutcomes.ts"
import { faultKinds, planOf, seedsOf } from "./Plan.ts"
import { runSeed, type SeedResult } from "./runSeed.ts"
import type { SimulateOptions, SimulationReport } from "./SimulateOptions.ts"
import { SimulationError } from "./SimulationError.ts"

const problemLengthMax = 2_000

export const runSeeds = async <State>(options: SimulateOptions<State>): Promise<SimulationReport> => {
  const plan = planOf(options)
  const { count, first } = seedsOf(options, process.env["REEFKV_SEED"])
  const seeds: Array<{ seed: number; hash: string }> = []
  const faults = noFaults()
  const jobs = new JobOutcomes()
  let firstVerdict: Verdict<State> | undefined
  let clockWarning: string | undefined
  for (let seed = first; seed < first + count; seed++) {
    const verdict = await runAndBlameClocks(plan, seed)
    const { advice, result, warning } = verdict
    const { courseHash, failure } = result
    firstVerdict ??= verdict
    clockWarning ??= warning
    if (failure?.reason === "not-simulated" || failure?.reason === "stuck") throw errorOf(result, failure)
    const again = failure !== undefined || seed === first ? await checkRepeatable(verdict) : result
    // Run the first seed again too. State that grows from run to run can make a later seed fail twice in the same way,
    // but it also changes the first seed's run.
    if (failure !== undefined && seed !== first) await checkRepeatable(firstVerdict)
    if (failure !== undefined) throw errorOf(result, failure, again.hash !== result.hash, advice)
    seeds.push({ seed, hash: courseHash })
    jobs.add(result.jobs)
    for (const kind of faultKinds) faults[kind] += result.faults[kind]
    if (plan.hasLateRequests) faults.lateRequests = (faults.lateRequests ?? 0) + (result.faults.lateRequests ?? 0)
  }
  for (const warning of jobs.warnings()) print(warning)
  if (clockWarning !== undefined) print(clockWarning)
  return { seeds, faults }
}

/** Runs the seed again, and throws if the two runs differ. Returns the second run. */
const checkRepeatable = async <State>({ plan, result: before }: Verdict<State>): Promise<SeedResult> => {
  const again = await runSeed(plan, before.seed)
  if (again.failure?.reason === "not-simulated") throw errorOf(again, again.failure)
  if (again.courseHash === before.courseHash && again.failure?.reason === before.failure?.reason) return again
  // Show two differences. The first value that differs is often the cause, but it can be a harmless id, so the first
  // difference in the sequence of calls is shown too.
  const differences = (["text", "course"] as const).flatMap((part) => {
    const lines = before.story.firstDifference(again.story, part)
    return lines === undefined ? [] : [`The first run:\n${lines[0]}\nThe second run:\n${lines[1]}`]
  })
  const message = [
    `seed ${before.seed} ran twice, and the runs were different. The application keeps state between runs, for example in a ` +
      "variable outside of its functions or in a module that it imports late, or it reads something that is not simulated. " +
      "Create such state in the option state. If the order of random ids decides what the application does, create their " +
      "generator inside the process, or use crypto.randomUUID.",
    ...new Set(differences)
  ].join("\n\n")
  const cause = (before.failure ?? again.failure)?.cause
  throw new SimulationError(message, { reason: "not-repeatable", seed: before.seed, story: again.story.whole(), cause })
}

const errorOf = (
  { seed, story }: SeedResult,
  { cause, message, reason }: Failure,
  hasOtherValues = false,
  advice = ""
): SimulationError => {
  // Strip the colour codes that assertion libraries put into their messages.
  const problem = terminalText(shortened(stripVTControlCharacters(message).trimEnd(), problemLengthMax))
  const repeat = `Repeat this run with the option { seed: ${seed} }, or with REEFKV_SEED=${seed}.`
  const values = hasOtherValues ? "Some values differ between the runs of this seed, such as the ids of a library." : ""
  const parts = [`seed ${seed}: ${problem}`, story.short(), values, advice, repeat].filter((part) => part !== "")
  return new SimulationError(parts.join("\n\n"), { reason, seed, story: story.whole(), cause })
}
