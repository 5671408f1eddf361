/** Keeps the start of an input, because a pipe cannot be opened a second time. */

/** No further chunk is kept once this size is reached. */
const keptBytesMax = 2 ** 20

export class RereadableInput {
  private readonly source: AsyncIterator<Uint8Array>
  private readonly kept: Array<Uint8Array> = []
  private keptBytes = 0

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.source = chunks[Symbol.asyncIterator]()
  }

  /** Reads the whole input, once. A reader that stops early leaves the source open for `start`. */
  async *all(): AsyncGenerator<Uint8Array> {
    yield* this.start()
    for (let next = await this.source.next(); next.done !== true; next = await this.source.next()) yield next.value
  }

  /** Reads the start of the input, any number of times. */
  async *start(): AsyncGenerator<Uint8Array> {
    yield* this.kept
    while (this.keptBytes < keptBytesMax) {
      const next = await this.source.next()
      if (next.done === true) return
      this.kept.push(next.value)
      this.keptBytes += next.value.length
      yield next.value
    }
  }

  async close(): Promise<void> {
    await this.source.return?.()
  }
}
