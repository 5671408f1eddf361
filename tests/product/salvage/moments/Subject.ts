/** What the accidents need of a task, and of the database in which it runs. */
import type { EngineName } from "./engines.ts"

export interface Findings {
  /** Answers or replicas that differ from what was written. */
  readonly wrong: Array<string>
  /** Calls that have failed. */
  readonly failed: Array<string>
  /** Backups and other copies with wrong rows. No report excuses them. */
  readonly spread: Array<string>
}

export const noFindings = (): Findings => ({ wrong: [], failed: [], spread: [] })

export interface Subject extends AsyncDisposable {
  /** All reports of damage, and the errors with which a store has stopped. */
  readonly reports: Array<string>
  readonly isRunning: boolean
  /** Opens the files below `root`. Rejects if they are refused. */
  start(root: string): Promise<void>
  stop(): Promise<void>
  /** One more small write. */
  write(): Promise<void>
  /** Compares all rows with what was written, and makes a backup. With `restores` it compares the backup's rows too. */
  inspect(options: { readonly restores: boolean }): Promise<Findings>
  /** Lets virtual time pass until the condition holds. Returns false if it does not within `ms`. */
  until(condition: () => boolean, ms: number): Promise<boolean>
}

export interface Task {
  readonly name: string
  readonly engines: ReadonlyArray<EngineName>
  /** Matches the files that the task works on. Calls on others belong to other work. */
  readonly files: RegExp
  /** It writes nothing to those files, so a copy of them is the same at each of its moments. */
  readonly onlyReads?: true
  /** With this engine the task writes in a way that cannot be repeated, so a failed read may stop the store. */
  readonly stopsWith?: EngineName
  /** Matches the files of a copy that is going to replace its source. */
  readonly draft?: RegExp
  /**
   * Starts a database below `root`, and brings it to the moment before the task. Nothing else that uses its files is due
   * while `run` runs. `run` rejects unless it has seen the task finish, and can then be called again.
   */
  prepare(root: string, engine: EngineName): Promise<{ readonly subject: Subject; run(): Promise<void> }>
}

/** The check of all blocks begins one second after a start, and the check after a failed read sooner. */
export const afterFirstCheckMs = 1_200
/** Long enough for the 30 s after a failed step of reclaiming, and for six checks after a failed read. */
export const patienceMs = 70_000

export const finish = async (subject: Subject, what: string, isDone: () => boolean): Promise<void> => {
  await subject.until(() => isDone() || subject.reports.length > 0, patienceMs)
  if (!isDone()) throw new Error(`${what} has not finished`)
}

/** Resolves to the message with which `work` rejects, if it does. */
export const errorOf = (work: Promise<unknown>): Promise<string | undefined> =>
  work.then(
    () => undefined,
    (error: Error) => error.message
  )
