/**
 * Iterates over the input rows of a `load`. Unlike `for await`, it creates no promise for a row that is available
 * synchronously, and an abort signal interrupts the wait for a row.
 */
import { errorIn } from "../../errors/errors.ts"

type Next = IteratorResult<unknown>

export class RowSource {
  private readonly iterator: Iterator<unknown> | AsyncIterator<unknown>
  private readonly signal: AbortSignal | undefined
  /** Rejects the pending `next`. Set only while a row is awaited. */
  private reject: ((reason: unknown) => void) | undefined
  private readonly onAbort = (): void => this.reject?.(this.signal?.reason)

  constructor(collection: string, given: unknown, signal: AbortSignal | undefined) {
    const rows: Partial<Iterable<unknown> & AsyncIterable<unknown>> = typeof given === "object" ? (given ?? {}) : {}
    const iterator = rows[Symbol.asyncIterator]?.() ?? rows[Symbol.iterator]?.()
    if (iterator === undefined) {
      throw errorIn(collection, `load needs an iterable or async iterable of rows, got ${typeof given}`)
    }
    this.iterator = iterator
    this.signal = signal
    signal?.addEventListener("abort", this.onAbort)
  }

  next(): Next | Promise<Next> {
    this.signal?.throwIfAborted()
    const next = this.iterator.next()
    if (!("then" in next)) return next
    return new Promise((resolve, reject) => {
      this.reject = reject
      // The source itself may have aborted the signal just now.
      if (this.signal?.aborted === true) this.onAbort()
      const settle =
        <A>(end: (result: A) => void) =>
        (result: A) => {
          this.reject = undefined
          end(result)
        }
      next.then(settle(resolve), settle(reject))
    })
  }

  /**
   * Closes the iterator after an error. As in a `for` loop, an error of the iterator's `return` is ignored in favour of
   * the original error.
   */
  async close(): Promise<void> {
    const closing = Promise.allSettled([(async () => this.iterator.return?.())()])
    // Do not wait if a row is pending: a generator's `return` finishes only after that row, which may never arrive.
    if (this.reject === undefined) await closing
  }

  release(): void {
    this.signal?.removeEventListener("abort", this.onAbort)
  }
}
