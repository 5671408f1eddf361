import { portOf, type Task } from "../Task.ts"
import { type Mail, mailSchema, type OpenQueue } from "./JobQueue.ts"
import { requirePeer } from "./requirePeer.ts"

interface Connection {
  readonly host: string
  readonly port: number
}

interface Bullmq {
  readonly Queue: new (
    name: string,
    options: { connection: Connection; defaultJobOptions: { removeOnComplete: boolean } }
  ) => {
    waitUntilReady(): Promise<unknown>
    add(name: string, data: Mail): Promise<unknown>
    addBulk(jobs: ReadonlyArray<{ name: string; data: Mail }>): Promise<unknown>
    getJobCounts(): Promise<{ waiting: number }>
  }
  readonly Worker: new (
    name: string,
    handle: (job: { data: Mail }) => Promise<void>,
    options: { connection: Connection; concurrency: number }
  ) => { close(): Promise<void> }
}

export const bullmqQueues = (task: Task): OpenQueue => {
  const { Queue, Worker } = requirePeer(task, "bullmq") as Bullmq
  const connection = { host: "127.0.0.1", port: portOf(task) }
  return async (name) => {
    // ReefKV keeps no finished jobs either.
    const jobs = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } })
    await jobs.waitUntilReady()
    return {
      send: (mail) => jobs.add("mail", mailSchema.parse(mail)),
      sendMany: (mails) => jobs.addBulk(mails.map((mail) => ({ name: "mail", data: mailSchema.parse(mail) }))),
      waiting: async () => (await jobs.getJobCounts()).waiting,
      consume: async (concurrency, handle) => {
        const worker = new Worker(name, async ({ data }) => handle(data), { connection, concurrency })
        return () => worker.close()
      }
    }
  }
}
