/** The description of a micro benchmark. */

export interface Micro {
  /** The measured operation, for example "engine put 64". */
  readonly name: string
  /** Number of items per call, to compute the time per item. */
  readonly items: number
  /** The name of an item: "put", "entry", "node". */
  readonly unit: string
  /** Writes data that only this benchmark needs. */
  readonly prepare?: () => Promise<void>
  /** Returns a promise only if the operation may wait for a disk. */
  readonly run: () => void | Promise<void>
  /** Throws if the last call had a wrong result. It gets what that call gave to `keep`, and is not measured. */
  readonly check: (kept: unknown) => void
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
