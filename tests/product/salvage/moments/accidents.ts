/** The accidents: the calls at which each can happen, and the verdict on what follows. */
import { cpSync, existsSync } from "node:fs"
import { directoryBytes } from "@reefkv/node/testing"
import type { Call } from "./disk.ts"
import type { EngineName } from "./engines.ts"
import type { PageKind } from "./pages.ts"
import { afterFirstCheckMs, errorOf, patienceMs, type Subject, type Task } from "./Subject.ts"

export interface Moment extends Call {
  readonly page: PageKind | undefined
}

/** The state after a task has met its accident. */
export interface Aftermath {
  readonly task: Task
  readonly engine: EngineName
  readonly subject: Subject
  readonly moment: Moment
  readonly root: string
  readonly copy: string
  /** Why the task has not finished, if it has not. */
  readonly error: string | undefined
  readonly runAgain: () => Promise<void>
}

export interface Accident {
  readonly name: string
  readonly canHappenAt: (moment: Moment) => boolean
  /** The call itself succeeds, and the directory is copied before it. */
  readonly copies?: true
  /** The accident goes on for this long after the task has ended or given up. */
  readonly lastsMs?: number
  /** Returns the outcome. Throws if that is wrong. */
  readonly judge: (aftermath: Aftermath) => Promise<string>
}

const refuse = (faults: ReadonlyArray<string | undefined>): void => {
  const found = faults.filter((fault) => fault !== undefined)
  if (found.length > 0) throw new Error([...new Set(found)].join("; "))
}

const awaitChecks = (subject: Subject): Promise<unknown> => subject.until(() => false, afterFirstCheckMs)

const expectHealth = async (subject: Subject): Promise<void> => {
  refuse(subject.reports)
  await subject.write()
  const { failed, spread, wrong } = await subject.inspect({ restores: false })
  // An embedded database that closes reports a failed read whose check has not passed.
  await subject.stop()
  refuse([...subject.reports, ...spread, ...wrong, ...failed])
}

/** Like a new process, it has no caches, and RocksDB knows nothing of the path. Resolves to the refusal, if any. */
const restart = async ({ copy, root, subject }: Aftermath): Promise<string | undefined> => {
  // A close that fails is no wrong outcome. The next start shows what the files have.
  await errorOf(subject.stop())
  cpSync(root, copy, { recursive: true })
  return errorOf(subject.start(copy))
}

/** docs/reference/damage.md: the call may fail, but nothing is reported, and only work that cannot be repeated stops a store. */
const failedRead = async (aftermath: Aftermath): Promise<string> => {
  const { copy, engine, error, runAgain, subject, task } = aftermath
  const mayStop = task.stopsWith === engine
  // A store notices a failure of RocksDB's threads at its next write.
  if (mayStop && subject.isRunning) await errorOf(subject.write())
  if (subject.isRunning) await awaitChecks(subject)
  const hasStopped = mayStop && subject.reports.some((one) => /has stopped.*restart/.test(one))
  if (hasStopped) subject.reports.length = 0
  refuse(subject.reports)
  if (hasStopped) refuse([await restart(aftermath)])
  if (error !== undefined) await runAgain()
  if (!subject.isRunning) refuse([await (hasStopped ? errorOf(subject.start(copy)) : restart(aftermath))])
  await expectHealth(subject)
  return hasStopped ? "restarted" : error === undefined ? "correct" : "repeated"
}

/** Longer than the six failed checks after which a failed read counts as damage. */
const shortageMs = 10_000
const blame = /restore|damage|corrupt|check the disk/i

/** A write that cannot open a file may stop the store. Nothing else is reported, and a restart has all acknowledged writes. */
const noDescriptors = async (aftermath: Aftermath): Promise<string> => {
  const { error, runAgain, subject, task } = aftermath
  const reports = subject.reports.splice(0)
  const isStop = (report: string) => task.onlyReads !== true && report.includes("has stopped")
  refuse([...reports.filter((one) => !isStop(one)), ...[...reports, error].filter((one) => blame.test(one ?? ""))])
  const again = error !== undefined && reports.length === 0 ? await errorOf(runAgain()) : undefined
  // A store notices a failed write of its background work at its next write.
  if (again !== undefined) await errorOf(subject.write())
  // The close of a stopped store repeats its error.
  const ofClose = [await errorOf(subject.stop()), await errorOf(subject[Symbol.asyncDispose]())]
  refuse(ofClose.filter((one) => blame.test(one ?? "")))
  reports.push(...subject.reports.splice(0))
  refuse(reports.length > 0 ? reports.filter((one) => !isStop(one) || blame.test(one)) : [again])
  refuse([await restart(aftermath)])
  await awaitChecks(subject)
  await expectHealth(subject)
  return reports.length > 0 ? "restarted" : error === undefined ? "correct" : "repeated"
}

/** After a full check, the rows and a backup are right, or the damage is reported. A damaged draft must do no harm at all. */
const lostWrite = async (aftermath: Aftermath): Promise<string> => {
  const { error, moment, runAgain, subject, task } = aftermath
  if (task.draft?.test(moment.file)) {
    if (error !== undefined) await runAgain()
    refuse([await restart(aftermath)])
    await expectHealth(subject)
    return "correct"
  }
  const refusal = await restart(aftermath)
  if (refusal !== undefined) {
    if (!/damage|corrupt|lost/.test(refusal)) throw new Error(`the refusal names no damage: ${refusal}`)
    return "refused"
  }
  await awaitChecks(subject)
  const { failed, spread, wrong } = await subject.inspect({ restores: true })
  refuse(spread)
  const faults = [...wrong, ...failed]
  if (await subject.until(() => subject.reports.length > 0, faults.length > 0 ? patienceMs : 0)) return "reported"
  refuse(faults.map((fault) => `without a report, ${fault}`))
  return "correct"
}

/** The stopped store is copied over the first pass. The result has all rows, or is refused without a change. */
const twoPassCopy = async ({ copy, error, root, subject }: Aftermath): Promise<string> => {
  refuse([error, existsSync(copy) ? undefined : "the first pass has copied nothing"])
  if (!subject.isRunning) await subject.start(root)
  await subject.write()
  await subject.stop()
  cpSync(root, copy, { recursive: true })
  const before = directoryBytes(copy)
  const refusal = await errorOf(subject.start(copy))
  if (refusal === undefined) {
    await expectHealth(subject)
    return "correct"
  }
  const after = directoryBytes(copy)
  const changed = Object.keys({ ...before, ...after }).filter((file) => before[file] !== after[file])
  if (changed.length > 0) throw new Error(`${changed.join(", ")} changed before the refusal: ${refusal}`)
  return "refused"
}

/**
 * A copy sees the same until the next change. These changes begin no new state: the second half of a frame, and those of
 * SQLite's shared memory, of RocksDB's text log, and of a file that has only a temporary name yet.
 */
const beginsState = ({ changes, file, page }: Moment): boolean =>
  changes && !(file.endsWith("-wal") && page !== undefined) && !/(-shm|\/LOG|\.creating|\.dbtmp)$/.test(file)

export const accidents: ReadonlyArray<Accident> = [
  { name: "failed-read", canHappenAt: ({ type }) => type === "read", judge: failedRead },
  { name: "lost-write", canHappenAt: ({ changes, page }) => changes && page !== undefined, judge: lostWrite },
  { name: "two-pass-copy", canHappenAt: beginsState, copies: true, judge: twoPassCopy },
  { name: "no-descriptors", canHappenAt: ({ type }) => type === "open", lastsMs: shortageMs, judge: noDescriptors }
]
