/** Keeps the start of an input, because a pipe cannot be opened a second time. */

/** No further chunk is kept once this size is reached. */
const keptBytesMax = 2 ** 20
/** The writer of a pipe may stay silent, and that must not hold back an error. */
const rereadWaitMsMax = 250

export class RereadableInput {
  private readonly source: AsyncIterator<Uint8Array>
  private readonly kept: Array<Uint8Array> = []
  private keptBytes = 0
  private isStalled = false

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.source = chunks[Symbol.asyncIterator]()
  }

  /** Reads the whole input, once. A reader that stops early leaves the source open for `start`. */
  async *all(): AsyncGenerator<Uint8Array> {
    yield* this.keeping(() => this.source.next())
    for (let next = await this.source.next(); next.done !== true; next = await this.source.next()) yield next.value
  }

  /** Reads the start of the input again, as far as it has arrived. Call it only after `all` has stopped. */
  start(): AsyncGenerator<Uint8Array> {
    return this.keeping(async () => {
      if (this.isStalled) return undefined
      const silence = Promise.withResolvers<undefined>()
      const timer = setTimeout(silence.resolve, rereadWaitMsMax)
      const next = await Promise.race([this.source.next(), silence.promise]).finally(() => clearTimeout(timer))
      this.isStalled = next === undefined
      return next
    })
  }

  private async *keeping(read: () => Promise<IteratorResult<Uint8Array> | undefined>): AsyncGenerator<Uint8Array> {
    yield* this.kept
    while (this.keptBytes < keptBytesMax) {
      const next = await read()
      if (next === undefined || next.done === true) return
      this.kept.push(next.value)
      this.keptBytes += next.value.length
      yield next.value
    }
  }

  async close(): Promise<void> {
    // A stalled source would first finish its read. The import has failed then, and the process ends.
    if (!this.isStalled) await this.source.return?.()
  }
}
