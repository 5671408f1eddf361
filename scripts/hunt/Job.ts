/** One step of the hunt: a test file or a search, short enough to be run and recorded by itself. */
export interface Job {
  /** Identifies the job in the record, so it should not change when the job's contents do. */
  readonly name: string
  /** A `test` is run by `bun test`, whose report counts its tests. A `script` passes if it exits with 0. */
  readonly kind: "test" | "script"
  /** The arguments of `bun test`, or of `bun`. */
  readonly args: (seed: number) => ReadonlyArray<string>
  readonly env?: (seed: number) => Readonly<Record<string, string>>
  /** Whether its cases depend on the seed. */
  readonly isSeeded: boolean
  /** It installs packages, so it cannot have a network of its own. */
  readonly isOnline: boolean
  /** A guess for a job that has no result yet. */
  readonly estimatedSeconds: number
  /** What a script prints if this machine lacks what it needs. It must then exit with 0 or 2. */
  readonly skipMessage?: RegExp
}

/** `cut off`: the time limit or a signal has ended the job. Like `skipped`, it is neither a pass nor a failure. */
export const outcomes = ["passed", "failed", "skipped", "cut off"] as const
export type Outcome = (typeof outcomes)[number]

/** One run of a job, as the record stores it. */
export interface Result {
  readonly job: string
  readonly outcome: Outcome
  /** When the run ended, in ISO 8601. */
  readonly at: string
  /** With the suffix `-dirty` if files had uncommitted changes. */
  readonly commit: string
  /** Missing if the job is not seeded. */
  readonly seed?: number
  readonly seconds: number
  /** Of the job's process, and of the processes whose end it has awaited. */
  readonly cpuSeconds: number
  /** The machine's load average over the last minute of the run. */
  readonly load: number
  /** Only a failure has the following fields. */
  readonly failures?: ReadonlyArray<string>
  readonly log?: string
  /** The job's temporary directory. */
  readonly files?: string
}
