import { importReefkv } from "../importReefkv.ts"
import type { Task } from "../Task.ts"
import { mailSchema, type OpenQueue } from "./JobQueue.ts"

export const reefkvQueues = async (task: Task): Promise<OpenQueue> => {
  const { openDatabase, queue } = await importReefkv(task)
  const db = await openDatabase()
  return async (name, groups) => {
    const optionsOf = (i: number) => (groups === undefined ? {} : { group: `tenant-${i % groups}` })
    const jobs = queue(name, { value: mailSchema })
    return {
      send: (mail) => db.in(jobs).send(mail),
      sendMany: (mails) =>
        db.transaction((tx) => Promise.all(mails.map((mail, i) => tx.in(jobs).send(mail, optionsOf(i))))),
      waiting: async () => (await db.in(jobs).counts()).waiting,
      consume: async (concurrency, handle) => {
        const consumer = db
          .in(jobs)
          .consume(({ value }) => handle(value), { concurrency, ...(groups !== undefined && { groupConcurrency: 1 }) })
        return () => consumer.stop()
      }
    }
  }
}
