/** Consumers with empty handlers, in this process or in workers. */
import { connectQueues } from "../queues/connectQueues.ts"
import { machineMs, type OpenQueue, type StopConsuming } from "../queues/JobQueue.ts"
import type { Task } from "../Task.ts"
import type { Meter } from "./Meter.ts"
import { notify, serve, startWorker, type WorkerProcess } from "./workers.ts"

interface Consumption {
  readonly queue: string
  readonly concurrency: number
  /** A worker reports only once for this many jobs, because its messages cost CPU time too. */
  readonly jobsPerNotice: number
}

/** An empty request stops the consumer. */
type Request = { readonly start?: Consumption }

/** Gets a number of jobs that have started, and the time since the last of them was sent. */
type OnJobs = (jobs: number, delayMs: number) => void

export const serveConsumers = async (task: Task): Promise<void> => {
  const openQueue = await connectQueues(task)
  let stop: StopConsuming | undefined
  await serve(async ({ start }: Request) => {
    await stop?.()
    stop = undefined
    if (start === undefined) return
    let jobs = 0
    stop = await (await openQueue(start.queue)).consume(start.concurrency, ({ sentMs }) => {
      if (++jobs % start.jobsPerNotice === 0) notify(machineMs() - sentMs)
    })
  })
}

export interface Consumers {
  /** With 0 processes, it consumes in this one. */
  start(processes: number, consumption: Consumption, onJobs: OnJobs): Promise<StopConsuming>
  killWorkers(): Promise<unknown>
}

export const consumersOf = (task: Task, meter: Meter, openQueue: OpenQueue): Consumers => {
  // Later rows use the same workers, whose code is warm by then.
  const workers: Array<WorkerProcess<Request, void>> = []
  return {
    start: async (processes, consumption, onJobs) => {
      if (processes === 0) {
        const jobs = await openQueue(consumption.queue)
        return jobs.consume(consumption.concurrency, ({ sentMs }) => onJobs(1, machineMs() - sentMs))
      }
      while (workers.length < processes) {
        const worker = await startWorker<Request, void>({ ...task, phase: "consume" })
        meter.countCpuOf(worker.pid)
        workers.push(worker)
      }
      const used = workers.slice(0, processes)
      for (const worker of used) worker.onNotice = (delayMs) => onJobs(consumption.jobsPerNotice, delayMs)
      await Promise.all(used.map((worker) => worker.ask({ start: consumption })))
      return () => Promise.all(used.map((worker) => worker.ask({})))
    },
    killWorkers: () => Promise.all(workers.map((worker) => worker.kill()))
  }
}
