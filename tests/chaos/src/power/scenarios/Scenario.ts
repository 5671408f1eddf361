/** A program that loses power, and what must hold afterwards. Its parts run in processes of their own (`program.ts`). */
import type { Loss } from "../disk/Disk.ts"

export interface Sandbox {
  /** The folder that loses power. */
  readonly root: string
  /** A folder that keeps everything. */
  readonly home: string
  /** Free addresses on the loopback. All processes of a scenario get the same. */
  readonly addresses: ReadonlyArray<string>
  /** The seed of the run, for steps that make random choices. */
  readonly seed: string
}

/** Records that the database has acknowledged something. The name has no spaces, and the default number is 1. */
export type Ack = (name: string, number?: number) => void
/** The highest number that was recorded under a name before the power loss, or 0. */
export type Acked = (name: string) => number

export type Step = (sandbox: Sandbox, ack: Ack) => Promise<unknown>
/** Rejects if the state is wrong. */
export type Check = (sandbox: Sandbox, acked: Acked) => Promise<unknown>

export interface Scenario {
  /** It is not recorded, and all that it writes is durable. */
  readonly setup?: Step
  /** Each is one recorded process. */
  readonly steps: ReadonlyArray<Step>
  readonly check: Check
  /** The states are checked one by one, at the recorded path. For a check that uses `home`, `addresses` or a stored path. */
  readonly isSerial?: boolean
  /** Scales the number of states. */
  readonly share?: number
  /** The power fails only at these kinds of events (`kindOf`). */
  readonly focus?: RegExp
  /** What the power loss can leave. By default, each of `losses`. */
  readonly losses?: ReadonlyArray<Loss>
  /** The power fails only before the acknowledgement of this name, and at the very end. */
  readonly until?: string
  /** A kind of event that must occur, as proof that the steps reach what the scenario is about. */
  readonly reaches?: RegExp
  /** The size of a tmpfs on which the steps run. Journals are sized by their volume, so on a small one they turn over early. */
  readonly volume?: string
  /** Calls that fail in the first step, in the syntax of `strace --inject`. */
  readonly inject?: string
  /** The syncs of these paths have no effect. */
  readonly ignoredSyncs?: RegExp
  /** For a control: the test works only if some state fails with this problem. */
  readonly mustFailWith?: RegExp
}

export type Scenarios = Readonly<Record<string, Scenario>>
