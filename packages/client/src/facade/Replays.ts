/**
 * Lets each run of a transaction's function read an iterator that the program has created before the transaction. The
 * first run uses the iterator up, so a later run would otherwise commit without its items.
 */

interface Recording {
  readonly items: Array<unknown>
  /** Set if the iterator has thrown after these items. */
  failure?: { readonly error: unknown }
  /** The last run that has read the iterator, and the number of items that it has read. */
  run: number
  position: number
}

const isIterator = (value: unknown): value is IterableIterator<unknown> =>
  typeof value === "object" &&
  value !== null &&
  "next" in value &&
  Symbol.iterator in value &&
  (value as Iterable<unknown>)[Symbol.iterator]() === value

export class Replays {
  /** The map is weak, so the items of an iterator that a run has created itself are freed together with it. */
  private recordings: WeakMap<object, Recording> | undefined
  private run = 0
  private readonly copyOf: (item: unknown) => unknown

  /** `copyOf` copies an item, because an iterator can yield one object repeatedly and change it in between. */
  constructor(copyOf: (item: unknown) => unknown) {
    this.copyOf = copyOf
  }

  /** Must be called at the start of each run. */
  onRun(): void {
    this.run++
  }

  /** Returns what a call must read in place of `given`. Any value but an iterator is returned unchanged. */
  of<Given>(given: Given): Given | Iterable<never> {
    if (!isIterator(given)) return given
    this.recordings ??= new WeakMap()
    const recording = this.recordings.get(given) ?? { items: [], run: this.run, position: 0 }
    this.recordings.set(given, recording)
    if (recording.run !== this.run) Object.assign(recording, { run: this.run, position: 0 })
    // The cast is safe, because the generator yields the items of `given`, or copies of them.
    return this.replay(given, recording) as Iterable<never>
  }

  private *replay(source: Iterable<unknown>, recording: Recording): Generator<unknown> {
    const { items } = recording
    while (recording.position < items.length) yield this.copyOf(items[recording.position++])
    if (recording.failure !== undefined) throw recording.failure.error
    try {
      for (const item of source) {
        recording.position = items.push(this.copyOf(item))
        yield item
      }
    } catch (error) {
      recording.failure = { error }
      throw error
    }
  }
}
