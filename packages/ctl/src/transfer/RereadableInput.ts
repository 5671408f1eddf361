/** Buffers the start of an input so that it can be read again, because a pipe cannot be reopened. */

/** No further chunk is kept once this size is reached. */
const keptBytesMax = 2 ** 20
/** How long `start` waits for more input. The writer of a pipe may stall, and that must not delay an error message. */
const rereadWaitMsMax = 250

export class RereadableInput {
  private readonly source: AsyncIterator<Uint8Array>
  private readonly kept: Array<Uint8Array> = []
  private keptBytes = 0
  private isStalled = false

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.source = chunks[Symbol.asyncIterator]()
  }

  /** Reads the start of the input, and waits for it as long as necessary. Call it only before `all`. */
  peek(): AsyncGenerator<Uint8Array> {
    return this.keeping(() => this.source.next())
  }

  /** Reads the whole input, once. A reader that stops early leaves the source open for `start`. */
  async *all(): AsyncGenerator<Uint8Array> {
    yield* this.peek()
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
    // Do not close a stalled source, because closing would wait for its pending read. In that case the import has
    // failed and the process is about to exit.
    if (!this.isStalled) await this.source.return?.()
  }
}
