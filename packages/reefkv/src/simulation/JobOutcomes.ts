/**
 * Notices a consumer whose jobs never succeed. A check such as "no card is charged twice" passes then, although it has tested nothing.
 * That is a warning and no failure, because a test of dead letters lets its handler throw on purpose.
 */
import { errorText, shortened } from "./describeValue.ts"

const errorLengthMax = 500

interface Outcomes {
  readonly process: string
  readonly queue: string
  successes: number
  failures: number
  first: { readonly seed: number; readonly error: string } | undefined
}

export class JobOutcomes {
  private readonly byConsumer = new Map<string, Outcomes>()

  onSuccess(process: string, queue: string): void {
    this.of(process, queue).successes++
  }

  /** Only for an error that no fault explains. */
  onFailure(process: string, queue: string, seed: number, error: unknown): void {
    const outcomes = this.of(process, queue)
    outcomes.failures++
    outcomes.first ??= { seed, error: shortened(errorText(error), errorLengthMax) }
  }

  /** Adds the outcomes of another run. */
  add(other: JobOutcomes): void {
    for (const { failures, first, process, queue, successes } of other.byConsumer.values()) {
      const outcomes = this.of(process, queue)
      outcomes.successes += successes
      outcomes.failures += failures
      outcomes.first ??= first
    }
  }

  warnings(): ReadonlyArray<string> {
    return [...this.byConsumer.values()].flatMap(({ failures, first, process, queue, successes }) => {
      if (successes > 0 || first === undefined) return []
      const count = failures === 1 ? "its only attempt has" : `all ${failures} attempts have`
      return [
        `simulate has passed, but no job of ${queue} has succeeded in ${process}: ${count} failed. ` +
          `The first error, in seed ${first.seed}: ${first.error}`
      ]
    })
  }

  private of(process: string, queue: string): Outcomes {
    const key = JSON.stringify([process, queue])
    const outcomes = this.byConsumer.get(key) ?? { process, queue, successes: 0, failures: 0, first: undefined }
    this.byConsumer.set(key, outcomes)
    return outcomes
  }
}
