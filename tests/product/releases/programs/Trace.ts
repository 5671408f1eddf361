/** What a program has observed on one release. All values are text, as side/show.ts writes it. */

export interface Call {
  /** Such as `Table#put`. */
  readonly name: string
  readonly args: string
  outcome: string
}

export interface Step {
  readonly name: string
  /** Empty for a concurrent step, in which the order of the calls can differ. */
  readonly calls: ReadonlyArray<Call>
  readonly outcome: string
  readonly events: ReadonlyArray<string>
  /** The keys that the step has changed, with their values. */
  readonly stored: ReadonlyArray<string>
  /** What the program has chosen so far, such as `field caught`. */
  readonly traits: ReadonlyArray<string>
}

export interface Trace {
  readonly steps: ReadonlyArray<Step>
  /** The public names that it has used with success. */
  readonly reached: ReadonlyArray<string>
  readonly cpuMs: number
  /** The lines that the library has written to stdout. */
  readonly printed: ReadonlyArray<string>
}

/** Precedes a trace on the stdout of its process. */
export const traceMark = "\x1etrace "

/** The ways to open a database. A guest shares the directory of another process. */
export const ways = ["memory", "guest", "node"] as const
export type Way = (typeof ways)[number]

/** The name of a step that must succeed. It shows that the program's schema accepts values. */
export const firstWrite = "first write"

/** The outcome of a step that waits forever. */
export const neverEnds = "never ends"
