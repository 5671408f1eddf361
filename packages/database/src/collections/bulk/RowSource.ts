/** The iterator of a `load`. Unlike `for await`, it makes no promise for a synchronous row, and an abort ends its wait. */
import { errorIn } from "../../common/errors.ts"

type Next = IteratorResult<unknown>

export class RowSource {
  private readonly iterator: Iterator<unknown> | AsyncIterator<unknown>
  private readonly signal: AbortSignal | undefined
  /** Set while a row is awaited. */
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

  /** Call it after an error. As in a loop, that error takes precedence over one of the iterator's `return`. */
  async close(): Promise<void> {
    const closing = Promise.allSettled([(async () => this.iterator.return?.())()])
    // A generator returns only after the row that it is waiting for, which may never arrive.
    if (this.reject === undefined) await closing
  }

  release(): void {
    this.signal?.removeEventListener("abort", this.onAbort)
  }
}
