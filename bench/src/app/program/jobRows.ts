/** The rows of the suite `jobs`. Each has a queue of its own. */
import { setTimeout as sleep } from "node:timers/promises"
import { median } from "../../cluster/closedLoop.ts"
import { connectQueues } from "../queues/connectQueues.ts"
import { type JobQueue, mailOf } from "../queues/JobQueue.ts"
import { range } from "../shops/orders.ts"
import { isReefkv, type RowName } from "../suites.ts"
import type { Cost, Task } from "../Task.ts"
import { consumersOf } from "./consumers.ts"
import { type Calls, Meter } from "./Meter.ts"

const jobsPerCommit = 1000
const jobsPerNotice = 10
/** More than four consumers can have fetched or left unreported. */
export const spareJobs = 200
const latencyWarmUps = 3
const latencySamples = 25
const idleMs = 20
const groups = 1000

export const fill = async (jobs: JobQueue, count: number): Promise<void> => {
  for (let from = 0; from < count; from += jobsPerCommit) {
    await jobs.sendMany(range(from, Math.min(count, from + jobsPerCommit)).map(mailOf))
  }
}

export const sendsOf = (jobs: JobQueue, callers: number): Calls => ({
  callers,
  call: (i) => jobs.send(mailOf(i)),
  readBack: () => jobs.waiting()
})

export const countsOf = (jobs: JobQueue): Calls => ({ callers: 1, call: () => jobs.waiting() })

export const measureJobs = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const openQueue = await connectQueues(task)
  const consumers = consumersOf(task, meter, openQueue)

  const send = async (row: RowName, calls: number, callers: number) => {
    const jobs = await openQueue(row)
    await meter.repeat(row, { calls, ...sendsOf(jobs, callers) })
  }

  /** Measures the middle of a backlog, so neither the consumers' start nor the last partial batch counts. */
  const drain = (row: RowName, processes: number, concurrency: number) =>
    meter.row(row, async () => {
      const measured = Math.ceil((concurrency === 1 ? 300 : 2400) * task.scale)
      await fill(await openQueue(row), Math.ceil(measured * 1.4) + spareJobs)
      const drained = Promise.withResolvers<Cost>()
      let started = 0
      let clock: { readonly from: number; readonly stop: (jobs: number) => Cost } | "stopped" | undefined
      const stop = await consumers.start(processes, { queue: row, concurrency, jobsPerNotice }, (jobs) => {
        started += jobs
        if (clock === undefined && started >= measured / 3) clock = { from: started, stop: meter.start() }
        if (typeof clock !== "object" || started - clock.from < measured) return
        drained.resolve(clock.stop(started - clock.from))
        clock = "stopped"
      })
      const cost = await meter.profiled(row, () => drained.promise)
      await stop()
      return { kind: "timing", ...cost }
    })

  /** Measures the first and the last tenth of a backlog of many groups. */
  const drainGroups = async () => {
    const tenth = Math.ceil(5000 * task.scale)
    const jobs = await openQueue("groups", groups)
    await fill(jobs, 10 * tenth)
    const drained = Promise.withResolvers<void>()
    let started = 0
    let stopClock = meter.start()
    const stop = await jobs.consume(32, () => {
      if (++started === tenth) meter.report("groups-first", { kind: "timing", ...stopClock(tenth) })
      if (started === 9 * tenth) stopClock = meter.start()
      if (started === 10 * tenth) drained.resolve()
    })
    await drained.promise
    meter.report("groups-last", { kind: "timing", ...stopClock(tenth) })
    await stop()
  }

  /** Its wall time is the median from the call of `send` to the start of the handler, in an idle queue. */
  const latency = (row: RowName, processes: number) =>
    meter.row(row, async () => {
      const jobs = await openQueue(row)
      let onStart = (_: number): void => {}
      const consumption = { queue: row, concurrency: 1, jobsPerNotice: 1 }
      const stop = await consumers.start(processes, consumption, (_, delayMs) => onStart(delayMs))
      const sample = async (count: number) => {
        const delaysMs: Array<number> = []
        for (const i of range(0, count)) {
          await sleep(idleMs)
          const started = Promise.withResolvers<number>()
          onStart = started.resolve
          await jobs.send(mailOf(i))
          delaysMs.push(await started.promise)
        }
        return delaysMs
      }
      await sample(latencyWarmUps)
      const stopClock = meter.start()
      const wallMs = median(await sample(latencySamples))
      const cost = stopClock(latencySamples)
      await stop()
      return { kind: "timing", ...cost, wallMs }
    })

  await send("send", 450, 1)
  await send("send-32", 2400, 32)
  await drain("drain-1x32", 0, 32)
  await drain("drain-1x1", 0, 1)
  await latency("latency-own", 0)
  await drain("drain-4x32", 4, 32)
  await drain("drain-4x1", 4, 1)
  await latency("latency-other", 1)
  // A worker that outlived this process would take the directory over while it is being deleted.
  await consumers.killWorkers()
  if (isReefkv(task.system) && (meter.wants("groups-first") || meter.wants("groups-last"))) await drainGroups()
  if (!meter.wants("send-bulk") && !meter.wants("counts")) return
  const backlog = await openQueue("backlog")
  meter.report("send-bulk", await meter.time("send-bulk", task.size, () => fill(backlog, task.size)))
  await meter.repeat("counts", { calls: 3, ...countsOf(backlog) })
}
