/** One queue of mails on each job system. */
import { z } from "zod"
import { idOf } from "../shops/orders.ts"

export const mailSchema = z.object({ order: z.string(), to: z.string(), sentMs: z.number() })
export type Mail = z.infer<typeof mailSchema>

/** Unlike `performance.now`, this clock is the same in all processes. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6

export const mailOf = (index: number): Mail => ({
  order: idOf(index),
  to: `customer-${index}@example.org`,
  sentMs: machineMs()
})

export type StopConsuming = () => Promise<unknown>

export interface JobQueue {
  send(mail: Mail): Promise<unknown>
  sendMany(mails: ReadonlyArray<Mail>): Promise<unknown>
  waiting(): Promise<number>
  /** In ReefKV, a job runs until the promise that `handle` may return has resolved. */
  consume(concurrency: number, handle: (mail: Mail) => void | Promise<void>): Promise<StopConsuming>
}

/** With `groups`, ReefKV spreads the mails of `sendMany` over so many groups, and runs one job of each at a time. */
export type OpenQueue = (name: string, groups?: number) => Promise<JobQueue>
