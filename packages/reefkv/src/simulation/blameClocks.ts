/**
 * Decides whether a run that has failed with skewed clocks shows a mistake in the program. The fault is meant to find
 * processes that rely on each other's clocks. But correct tests rely on the clock too: they compare a process's time
 * with the time of `setup`, `check` or the database, or they record times in their state. To distinguish the two cases,
 * the seed is run again with other clocks.
 */
import { errorText, shortened } from "./describeValue.ts"
import type { Plan } from "./Plan.ts"
import { runSeed, type SeedResult } from "./runSeed.ts"

const errorLengthMax = 500
const turnOff = "set faults: { clocks: false }"

/** The run that counts for a seed. */
export interface Verdict<State> {
  /** The plan that reproduces this run. */
  readonly plan: Plan<State>
  readonly result: SeedResult
  /** Advice to add to the failure's message. */
  readonly advice?: string
  readonly warning?: string
}

export const runAndBlameClocks = async <State>(plan: Plan<State>, seed: number): Promise<Verdict<State>> => {
  const result = await runSeed(plan, seed)
  const { failure, faults } = result
  if (failure?.reason !== "failed" || faults.clocks === 0) return { plan, result }
  const withRightClocks = { ...plan, faults: plan.faults.filter((kind) => kind !== "clocks") }
  const right = await runSeed(withRightClocks, seed)
  if (right.failure !== undefined) return { plan: withRightClocks, result: right }
  const hasOnlyNotedTimes =
    result.stateWithoutTimes === right.stateWithoutTimes && result.story.checksSameAs(right.story)
  if (!hasOnlyNotedTimes && (await runSeed({ ...plan, doWrongClocksAgree: true }, seed)).failure === undefined) {
    const advice = `This seed passes if the clocks of the processes agree. If your program may rely on that, ${turnOff}.`
    return { plan, result, advice }
  }
  const warning =
    `simulate has passed, but seed ${seed} only with right clocks, so it cannot tell whether your processes rely on each ` +
    `other's clocks. To leave these runs out, ${turnOff}. With wrong clocks: ${shortened(errorText(failure.cause), errorLengthMax)}`
  return { plan: withRightClocks, result: right, warning }
}
