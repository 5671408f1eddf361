/** One step of bulk.ts, on Node. It prepares a template, or measures a case and prints its cost as JSON. */
import { createHash } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import type * as Reefkv from "reefkv"
import { z } from "zod"
import { idOf, type Order, orderOf, orderSchema, range } from "../app/shops/orders.ts"
import type { BulkCase, BulkCost, BulkTask, Template } from "./cases.ts"

const tenants = 9
const notedOrders = 1_000
const putRows = 2_000
const updatedRows = 500
const hourMs = 3_600_000
const pollMs = 100
const tickMs = 5

const { backup, directory, module, rate, rows, settleMs, step }: BulkTask = JSON.parse(process.argv[2]!)
const { collection, open, unchecked }: typeof Reefkv = await import(module)

const index = [["customer", "createdAt"], "status"] as const
const declared = { key: [String, String], value: orderSchema, unique: ["number"], index } as const
const orders = collection("orders", declared)
const notes = collection("notes", {
  key: [Number],
  value: z.object({ tenant: z.string(), order: z.string() }),
  index: [["tenant", "order"]],
  references: [{ on: ["tenant", "order"], to: orders }]
})
const migrated = collection("orders", {
  ...declared,
  migrations: [(old: Order) => ({ ...old, customer: old.customer.toUpperCase() })]
})
const withDefault = collection("orders", {
  ...declared,
  value: orderSchema.extend({ channel: z.string().default("web") }),
  index: [...index, "channel"]
})
const visits = collection("visits", { key: [Number], value: unchecked<number>() })

const keyOf = (i: number): [string, string] => [`tenant-${i % tenants}`, idOf(i)]
const pairsOf = (from: number, to: number, changes?: Partial<Order>) =>
  range(from, to).map((i): [[string, string], Order] => [keyOf(i), { ...orderOf(i, rows), ...changes }])

// Move the clock past the rows' expiry, so that the cleanup begins just after the start.
const { now } = Date
if (step === "expiry") Date.now = () => now() + 2 * hourMs
const db = await open(directory, { isolation: "serializable", timeoutMs: 120_000 })
const table = db.in(orders)
const prefix: [string] = ["tenant-3"]

const putAll = async (changes?: Partial<Order>): Promise<void> => {
  for (let from = 0; from < rows; from += putRows)
    await table.putMany(pairsOf(from, Math.min(rows, from + putRows), changes))
}

const prepare: Record<Template, () => Promise<unknown>> = {
  empty: async () => {},
  full: async () => {
    await table.load(pairsOf(0, rows))
    await db.backup(backup)
  },
  linked: async () => {
    await table.load(pairsOf(0, rows))
    // The notes refer to orders of the first tenant, which no case deletes.
    const parents = range(0, Math.min(notedOrders, Math.ceil(rows / tenants))).map((i) => keyOf(i * tenants))
    await db.in(notes).putMany(parents.map(([tenant, order], i) => [[i], { tenant, order }]))
    await db.checkReferences(notes)
  },
  expiring: () => table.load(pairsOf(0, rows), { ttl: "1h" })
}

const work: Record<BulkCase, () => Promise<unknown>> = {
  "delete-parents": () => table.list({ prefix }).delete(),
  "delete-prefix": () => table.list({ prefix }).delete(),
  "delete-index": () => table.by("status", "paid").delete(),
  "clear-prefix": () => table.clear({ prefix }),
  update: () => table.by("status", "paid").patch({ status: "done" }, { batchSize: updatedRows }),
  expiry: async () => {
    // The cleanup deletes the expiry entry with the latest time last; see docs/internals/formats.md.
    const entries = { prefix: Uint8Array.of(2, 0, 0x15, 2), reverse: true, limit: 1 }
    const [last] = await db.raw.snapshot().scan(entries).toArray()
    while (last !== undefined && (await db.raw.snapshot().get(last[0])) !== undefined) await sleep(pollMs)
  },
  restore: () => db.restore(backup),
  "put-many": () => putAll(),
  "put-many-again": () => putAll({ total: 1 }),
  migration: () => db.indexed(migrated),
  "default-index": () => db.indexed(withDefault)
}

/** Begins `rate` calls a second in another collection, gets and puts in turn. The result ends them. */
const startOtherCalls = (): (() => Promise<BulkCost["otherMs"]>) => {
  const latencies: Array<Promise<number>> = []
  const startMs = performance.now()
  const dueMs = () => startMs + (1_000 * (latencies.length + 1)) / rate
  const call = async (i: number, fromMs: number) => {
    await (i % 2 === 0 ? db.in(visits).put([i], i) : db.in(visits).get([i - 1]))
    return performance.now() - fromMs
  }
  const timer = setInterval(() => {
    while (dueMs() <= performance.now()) latencies.push(call(latencies.length, dueMs()))
  }, 1)
  return async () => {
    clearInterval(timer)
    const sorted = (await Promise.all(latencies)).sort((a, b) => a - b)
    const at = (share: number) => sorted[Math.floor(share * sorted.length)] ?? 0
    return [at(0.5), at(0.99)]
  }
}

/** Measures the main thread's CPU time between the ticks of a timer, which other processes do not add to. */
const watchHolds = (): (() => Promise<number>) => {
  let [last, longestMs] = [process.threadCpuUsage(), 0]
  const timer = setInterval(() => {
    const { system, user } = process.threadCpuUsage(last)
    last = process.threadCpuUsage()
    longestMs = Math.max(longestMs, (system + user) / 1_000)
  }, tickMs)
  return async () => {
    await sleep(tickMs)
    clearInterval(timer)
    return longestMs
  }
}

const digestOfRows = async (): Promise<string> => {
  await using again = await open(directory, { timeoutMs: 120_000 })
  const definition = (
    step === "migration" ? migrated : step === "default-index" ? withDefault : orders
  ) as typeof orders
  const hash = createHash("sha1")
  for await (const pair of again.in(definition).list()) hash.update(JSON.stringify(pair))
  return hash.digest("hex")
}

const measure = async (name: BulkCase): Promise<BulkCost> => {
  // A restore needs an empty database, and refuses other calls.
  const hasOthers = rate > 0 && name !== "restore"
  if (hasOthers) await db.in(visits).put([-1], 0)
  if (name !== "expiry") await sleep(settleMs)
  const endHolds = watchHolds()
  const endOthers = hasOthers ? startOtherCalls() : undefined
  const [before, startMs] = [process.cpuUsage(), performance.now()]
  await work[name]()
  const otherMs = await endOthers?.()
  const longestHoldMs = await endHolds()
  // Count the close, because the store puts off work until then.
  await db.close()
  const [{ system, user }, wallMs] = [process.cpuUsage(before), performance.now() - startMs]
  const cpuMs = (system + user) / 1_000
  return { cpuMs, wallMs, longestHoldMs, otherMs, digest: await digestOfRows() }
}

if (step in prepare) {
  await prepare[step as Template]()
  await db.close()
} else console.log(JSON.stringify(await measure(step as BulkCase)))
