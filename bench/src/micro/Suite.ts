/** The description of a micro benchmark. */

export interface Micro {
  /** The measured operation, for example "engine put 64". `--against` finds the same row of another checkout by it. */
  readonly name: string
  /** A short name for the table of the engines, which has no column for `unit`. The default is `name`. */
  readonly label?: string
  /** Number of items per call, to compute the time per item. */
  readonly items: number
  /** The name of an item: "put", "entry", "node". */
  readonly unit: string
  /** Raise this when a change to the row makes its times incomparable with earlier ones. `--against` then labels the row. Default 1. */
  readonly revision?: number
  /** On a durable engine, the operation waits for a sync or a flush. No row may wait for a timer. */
  readonly waitsForDisk?: boolean
  /** Writes data that only this benchmark needs. */
  readonly prepare?: () => Promise<void>
  /** Returns a promise only if the operation may wait for a disk. */
  readonly run: () => void | Promise<void>
  /** Throws if the last call had a wrong result. It gets what that call gave to `keep`, and is not measured. */
  readonly check: (kept: unknown) => void
  /** Called once, after `check`. */
  readonly footprint?: () => Promise<Footprint>
}

/** What the writes of a row have cost on the disk. */
export interface Footprint {
  /** The engine's setting for caches and memtables. */
  readonly cacheBytes: number
  /** The keys and values in the engine. */
  readonly dataBytes: number
  /** The files of the closed engine. */
  readonly diskBytes: number
  /** The keys and values that the row has put, including its warm-up. */
  readonly putBytes: number
  /** What the engine has written to files for those puts. Only Linux reports it. */
  readonly writtenBytes: number | undefined
}

/** Called once before the benchmarks run. Returns them and a function that cleans up. */
export interface Suite {
  readonly benches: ReadonlyArray<Micro>
  /** Writes the data. It is skipped if none of the benchmarks is chosen. */
  readonly prepare?: () => Promise<void>
  readonly close: () => Promise<void>
}

/** Results are stored here, so that the compiler cannot remove the measured code as unused. */
export let sink: unknown
export const keep = (value: unknown): void => {
  sink = value
}
