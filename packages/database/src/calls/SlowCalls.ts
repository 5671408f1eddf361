/** Times the calls of a database that has the option `slowMs`, and reports the slow ones as the event `slow-call`. */

import { errorIn } from "../errors/errors.ts"
import type { OnEvent } from "../events/events.ts"
import { shown } from "../format/shown.ts"
import type { Clock } from "../time/Clock.ts"
import { CallMeter, startWith } from "./CallMeter.ts"

export const checkSlowMs = (where: string, slowMs: unknown): void => {
  if (slowMs === undefined || (typeof slowMs === "number" && slowMs >= 0)) return
  throw errorIn(where, `slowMs must be a non-negative number of milliseconds, got ${shown(slowMs)}`)
}

export class SlowCalls {
  private readonly slowMs: number
  private readonly clock: Clock
  private readonly onEvent: OnEvent

  constructor(slowMs: number, clock: Clock, onEvent: OnEvent) {
    this.slowMs = slowMs
    this.clock = clock
    this.onEvent = onEvent
  }

  /** Calls `start`, and times the promise or the loop that it returns. */
  time(collection: string, call: string, start: () => unknown): unknown {
    const [meter, startMs] = [meterFor(collection), this.clock.nowMs()]
    const result = startWith(meter, start)
    if (result instanceof Promise) return this.timed(call, meter, startMs, result)
    return isLoop(result) ? this.timedLoop(collection, call, result) : result
  }

  /** Times a transaction as one call. All reads of the transaction count on the meter that `run` receives. */
  timeTransaction<A>(run: (meter: CallMeter) => Promise<A>): Promise<A> {
    const meter = new CallMeter()
    return this.timed("transaction", meter, this.clock.nowMs(), run(meter))
  }

  private async timed<A>(call: string, meter: CallMeter, startMs: number, result: Promise<A>): Promise<A> {
    try {
      return await result
    } finally {
      this.report(call, meter, this.clock.nowMs() - startMs)
    }
  }

  /** Times a `for await` loop over a list. Only the waits for the next row count, and not the body of the loop. */
  private timedLoop(collection: string, call: string, list: AsyncIterable<unknown>): AsyncIterable<unknown> {
    const iterate = list[Symbol.asyncIterator]
    const loop = (): AsyncIterableIterator<unknown> => {
      const [meter, rows] = [meterFor(collection), iterate.call(list)]
      let ms = 0
      let isOver = false
      const step = async (take: () => Promise<IteratorResult<unknown>>) => {
        const startMs = this.clock.nowMs()
        let result: IteratorResult<unknown> | undefined
        try {
          result = await startWith(meter, take)
          return result
        } finally {
          ms += this.clock.nowMs() - startMs
          const isLast = result === undefined || result.done === true
          if (isLast && !isOver) this.report(call, meter, ms)
          isOver ||= isLast
        }
      }
      const timed: AsyncIterableIterator<unknown> = {
        next: () => step(() => rows.next()),
        return: () => step(async () => (await rows.return?.()) ?? { done: true, value: undefined }),
        throw: (error) => step(() => rows.throw?.(error) ?? Promise.reject(error)),
        [Symbol.asyncIterator]: () => timed
      }
      return timed
    }
    return Object.assign(list, { [Symbol.asyncIterator]: loop })
  }

  private report(call: string, { advice, attempts, collections, rowsRead }: CallMeter, ms: number): void {
    if (ms < this.slowMs) return
    const collection = [...collections].join(", ")
    this.onEvent({
      type: "slow-call",
      collection,
      call,
      rowsRead,
      attempts,
      ms: Math.round(ms),
      ...(advice !== undefined && { advice })
    })
  }
}

const meterFor = (collection: string): CallMeter => {
  const meter = new CallMeter()
  meter.onCollection(collection)
  return meter
}

const isLoop = (result: unknown): result is AsyncIterable<unknown> =>
  typeof result === "object" && result !== null && Symbol.asyncIterator in result
