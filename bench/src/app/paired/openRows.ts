/** Gives a side the calls of the rows in `program`, so that it can make them a slice at a time. */
import { countsOf, fill, sendsOf, spareJobs } from "../program/jobRows.ts"
import type { Calls } from "../program/Meter.ts"
import { openOrderEntry } from "../program/orderEntryRows.ts"
import { readsOf, writesOf } from "../program/orderRows.ts"
import { connectQueues } from "../queues/connectQueues.ts"
import type { JobQueue } from "../queues/JobQueue.ts"
import { importShop } from "../shops/importShop.ts"
import type { RowName } from "../suites.ts"
import type { Task } from "../Task.ts"

/** Prepares a row for `count` calls. Undefined if the version lacks it. */
export type BeginRow = (row: RowName, count: number) => Promise<Calls | undefined>

/** Each handler waits until a call lets it end, so a slice drains an exact number of jobs. */
const drainsOf = async (jobs: JobQueue, concurrency: number, count: number): Promise<Calls> => {
  await fill(jobs, count + spareJobs)
  const running: Array<() => void> = []
  let onStart = (): void => {}
  const someJobRuns = () => (running.length > 0 ? undefined : new Promise<void>((resolve) => (onStart = resolve)))
  const endAll = () => {
    for (const end of running.splice(0)) end()
  }
  const stop = await jobs.consume(
    concurrency,
    () =>
      new Promise<void>((end) => {
        running.push(end)
        onStart()
      })
  )
  await someJobRuns()
  return {
    callers: 1,
    call: () => {
      running.shift()?.()
      return someJobRuns()
    },
    readBack: async () => {
      const stopped = stop()
      onStart = endAll
      endAll()
      await stopped
      // The number of jobs that are left depends on how many a version fetches in advance.
      return count
    }
  }
}

const openJobs = async (task: Task): Promise<BeginRow> => {
  const openQueue = await connectQueues(task)
  return async (row, count) => {
    const jobs = await openQueue(row)
    const callers = row.endsWith("32") ? 32 : 1
    if (row.startsWith("send")) return sendsOf(jobs, callers)
    if (row.startsWith("drain")) return drainsOf(jobs, callers, count)
    await fill(jobs, task.size)
    return countsOf(jobs)
  }
}

export const openRows = async (task: Task, callsMax: number): Promise<BeginRow> => {
  if (task.suite === "jobs") return openJobs(task)
  if (task.suite === "order-entry") return (_, count) => openOrderEntry(task, count)
  const shop = await (await importShop(task))()
  const rows = new Map([...readsOf(shop, task), ...writesOf(shop, task, callsMax)])
  return async (row) => rows.get(row)
}
