/**
 * The application of `bench memory --only container`: a shop with a backup. It loads its orders and serves them, or restores them
 * from the archive of an earlier run. It prints one line of JSON with the time, CPU time and memory of each phase.
 */
import type * as Reefkv from "reefkv"
import { z } from "zod"
import { customerOf, draw, idOf } from "../app/shops/orders.ts"
import { memoryOf } from "../process/procfs.ts"

export interface ApplicationTask {
  readonly reefkvModule: string
  readonly rows: number
  /** The directory and options of `open`, or the address of a node. */
  readonly database: Reefkv.OpenOptions | string
}

export interface Phase {
  readonly name: "restore" | "load" | "serve"
  readonly count: number
  readonly ms: number
  readonly cpuMs: number
  readonly peakBytes: number
}

const callers = 16
/** Of ten calls, one changes an order, one lists those of a customer, and the others read one. */
const callKinds = 10

const { database, reefkvModule, rows }: ApplicationTask = JSON.parse(process.argv[2] ?? "")
const { collection, connect, open }: typeof Reefkv = await import(reefkvModule)
const value = z.object({ customer: z.string(), status: z.string(), total: z.number(), createdAt: z.date() })
const definition = collection("orders", { key: [String], value, index: ["customer"] })
const orderOf = (index: number, status: string): z.infer<typeof value> => ({
  customer: customerOf(index, rows),
  status,
  total: draw(index, 7) % 100_000,
  createdAt: new Date(1_750_000_000_000 + index * 1001)
})

const phases: Array<Phase> = []
const measure = async <A>(name: Phase["name"], count: number, work: () => Promise<A>): Promise<A> => {
  const startedMs = performance.now()
  const before = process.cpuUsage()
  const result = await work()
  const { system, user } = process.cpuUsage(before)
  const { peakBytes } = memoryOf(process.pid)
  phases.push({ name, count, ms: performance.now() - startedMs, cpuMs: (system + user) / 1000, peakBytes })
  return result
}

const isRestore = typeof database !== "string" && database.backup?.restoreIfEmpty === true
const start = () => (typeof database === "string" ? connect(database) : open(database))
const db = isRestore ? await measure("restore", rows, start) : await start()
const orders = db.in(definition)

function* allOrders() {
  for (let index = 0; index < rows; index++) yield [[idOf(index)], orderOf(index, "new")] as const
}

const call = async (number: number): Promise<void> => {
  const index = draw(number, 12) % rows
  const id = idOf(index)
  if (number % callKinds === 0) await orders.put([id], orderOf(index, "done"))
  else if (number % callKinds === 1) await orders.by("customer", customerOf(index, rows), { limit: 10 }).toArray()
  else if ((await orders.get(id)) === undefined) throw new Error(`order ${index} is missing`)
}

/** `close` is part of it, because it waits until the archive has all changes. */
const serve = async (calls: number): Promise<void> => {
  let next = 0
  const caller = async (): Promise<void> => {
    while (next < calls) await call(next++)
  }
  await Promise.all(Array.from({ length: callers }, caller))
  if ((await orders.count()) !== rows) throw new Error("orders are missing")
  await db.close()
}

if (!isRestore) await measure("load", rows, () => orders.load(allOrders()))
const calls = Math.ceil(isRestore ? rows / 20 : rows / 4)
await measure("serve", calls, () => serve(calls))
console.log(JSON.stringify(phases))
