/** Finds the cases of a task by running it without an accident, and runs one case. */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { type Accident, accidents, type Moment } from "./accidents.ts"
import { watch } from "./disk.ts"
import type { EngineName } from "./engines.ts"
import { pageKindOf } from "./pages.ts"
import { errorOf, type Task } from "./Subject.ts"

export interface Case {
  readonly name: string
  readonly task: Task
  readonly engine: EngineName
  readonly accident: Accident
  readonly moment: Moment
}

let runs = 0

/** Each run has a new path, because the engines remember some things by path. */
const runTask = async (scratch: string, task: Task, engine: EngineName, one?: Case) => {
  await using stack = new AsyncDisposableStack()
  const folder = join(scratch, String(++runs).padStart(6, "0"))
  const [root, copy] = [join(folder, "files"), join(folder, "moved")]
  mkdirSync(root, { recursive: true })
  stack.defer(() => rmSync(folder, { recursive: true }))
  const { run, subject } = await task.prepare(root, engine)
  stack.use(subject)
  const stopWatching = watch(root, one && { call: one.moment, copyTo: one.accident.copies && copy })
  const error = await errorOf(run())
  const lastsMs = one?.accident.lastsMs
  const crash = lastsMs === undefined ? undefined : await errorOf(subject.until(() => false, lastsMs))
  const calls = stopWatching().filter(({ file }) => task.files.test(file))
  if (crash !== undefined) throw new Error(crash)
  const owned = stack.move()
  return { root, copy, subject, runAgain: run, error, calls, [Symbol.asyncDispose]: () => owned.disposeAsync() }
}

export const casesOf = async (scratch: string, task: Task, engine: EngineName): Promise<ReadonlyArray<Case>> => {
  await using control = await runTask(scratch, task, engine)
  const { calls, error, subject } = control
  const fault = error ?? subject.reports[0]
  if (fault !== undefined) throw new Error(`${task.name}/${engine} fails without an accident: ${fault}`)
  const moments = calls.map((call, i) => {
    const before = calls.slice(0, i).findLast(({ file, type }) => file === call.file && type === "write")
    return { ...call, page: pageKindOf(call, before) }
  })
  return accidents.flatMap((accident) => {
    const row = `${task.name}/${engine}/${accident.name}`
    const own = moments.filter(accident.canHappenAt)
    const isExpected = accident.name === "failed-read" || task.onlyReads !== true
    // Some tasks use only files that are open already.
    if (accident.name !== "no-descriptors" && isExpected !== own.length > 0)
      throw new Error(`${row} has ${own.length} cases, contrary to tasks.ts`)
    return own.map((moment, i) => ({ name: `${row}/${i + 1}`, task, engine, accident, moment }))
  })
}

/** Returns the outcome. Throws if that is wrong, or if the accident has missed its call. */
export const tryCase = async (scratch: string, one: Case): Promise<string> => {
  await using run = await runTask(scratch, one.task, one.engine, one)
  const hit = run.calls.find(({ isHit }) => isHit)
  if (hit === undefined) throw new Error("the task has not made this call")
  // The size of RocksDB's blocks depends on the timestamps in them.
  if (hit.at !== one.moment.at && /\.db\b/.test(hit.file)) throw new Error(`this call was at ${hit.at} instead`)
  return await one.accident.judge({ ...run, ...one })
}
