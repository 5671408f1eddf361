/**
 * Detects a consumer whose jobs never succeed. A check such as "no card is charged twice" would then pass without
 * having tested anything. This causes only a warning, because a test of dead letters lets its handler throw on purpose.
 */
import { errorText, shortened } from "./describeValue.ts"

const errorLengthMax = 500

interface Outcomes {
  readonly process: string
  readonly queue: string
  successes: number
  failures: number
  /** The first failure that no fault explains, or else the very first failure. */
  first: Failure<string> | undefined
  /** The number of seeds in which an attempt has failed. */
  seeds: number
}

interface Failure<Thrown> {
  readonly seed: number
  readonly error: Thrown
  /** True if a fault may have caused the error. After the first fault of a run, that holds for every timeout. */
  readonly isExplained: boolean
}

const firstOf = (a: Outcomes["first"], b: Outcomes["first"]): Outcomes["first"] =>
  a === undefined || (a.isExplained && b?.isExplained === false) ? b : a

export class JobOutcomes {
  private readonly byConsumer = new Map<string, Outcomes>()

  onSuccess(process: string, queue: string): void {
    this.of(process, queue).successes++
  }

  onFailure(process: string, queue: string, failure: Failure<unknown>): void {
    const outcomes = this.of(process, queue)
    outcomes.failures++
    outcomes.seeds = 1
    outcomes.first = firstOf(outcomes.first, { ...failure, error: shortened(errorText(failure.error), errorLengthMax) })
  }

  /** Adds the outcomes of another run. */
  add(other: JobOutcomes): void {
    for (const { failures, first, process, queue, seeds, successes } of other.byConsumer.values()) {
      const outcomes = this.of(process, queue)
      outcomes.successes += successes
      outcomes.failures += failures
      outcomes.seeds += seeds
      outcomes.first = firstOf(outcomes.first, first)
    }
  }

  warnings(): ReadonlyArray<string> {
    const all = [...this.byConsumer.values()]
    return all.flatMap(({ failures, first, process, queue, seeds, successes }) => {
      if (successes > 0 || first === undefined) return []
      // Do not warn about explained failures in a single seed. A fault can hit a correct consumer while other consumers
      // do all the work.
      if (first.isExplained && seeds === 1 && all.some((other) => other.queue === queue && other.successes > 0))
        return []
      const count = failures === 1 ? "its only attempt has" : `all ${failures} attempts have`
      return [
        `simulate has passed, but no job of ${queue} has succeeded in ${process}: ${count} failed. ` +
          `The first error, in seed ${first.seed}: ${first.error}`
      ]
    })
  }

  private of(process: string, queue: string): Outcomes {
    const key = JSON.stringify([process, queue])
    const outcomes = this.byConsumer.get(key) ?? {
      process,
      queue,
      successes: 0,
      failures: 0,
      first: undefined,
      seeds: 0
    }
    this.byConsumer.set(key, outcomes)
    return outcomes
  }
}
