/**
 * Programs with concurrent tasks. Their writes commute, so each step has one right outcome in any order. Only that outcome
 * is compared, and whether the tasks end.
 */
import type { Library } from "../schemas/libraries.ts"
import type { Program } from "../side/Program.ts"
import { queueName } from "../side/stored.ts"
import { pause } from "../side/virtualClock.ts"
import { isRealTime } from "../side/way.ts"
import { firstWrite } from "../Trace.ts"

/** Tasks that end by themselves. */
const tasksOf = (p: Program, accounts, jobs) => {
  const { db } = p
  const table = db.in(accounts)
  const raise = (row) => ({ ...row, cents: row.cents + 1 })
  const transfer = async (tx, from: number, to: number) => {
    const [source, target] = [await tx.in(accounts).get(from), await tx.in(accounts).get(to)]
    await tx.in(accounts).put(from, { ...source, cents: source.cents - 1 })
    await tx.in(accounts).put(to, raise(target))
  }
  return {
    transaction: () => db.transaction((tx) => transfer(tx, 0, 1)),
    update: () => table.update(0, raise),
    put: () => table.put(9, { team: 9, cents: 0 }),
    "serializable transaction": () => db.transaction((tx) => transfer(tx, 1, 0), { isolation: "serializable" }),
    "transaction that pauses": () =>
      db.transaction(async (tx) => {
        await tx.in(accounts).update(0, raise)
        await pause(20)
      }),
    "transaction with Promise.all": () =>
      db.transaction((tx) => Promise.all([0, 1].map((id) => tx.in(accounts).update(id, raise)))),
    "list.update": () => table.by("team", 0).update(raise),
    load: () => table.load([[8, { team: 8, cents: 0 }]], { overwrite: true }),
    add: () => db.add("count", 1n),
    "add in a transaction": () => db.transaction((tx) => tx.add("count", 1n)),
    lock: () => db.lock("guard", { ttl: "10s", wait: "60s" }, () => table.update(2, raise)),
    "send in a transaction": () => db.transaction((tx) => tx.in(jobs).send(1, { group: "g" })),
    "raw transaction": () => db.raw.transaction((txn) => txn.put("key", "value"))
  }
}

const withConsumers = async (p: Program, jobs, send: () => Promise<unknown>) => {
  const { db } = p
  const queue = db.in(jobs)
  const failed = new Set<string>()
  const handle = async (job) => {
    if (job.value % 3 === 0 && !failed.has(job.id)) {
      failed.add(job.id)
      throw new Error("failed once")
    }
    await pause(job.value)
    await db.transaction(async (tx) => {
      await tx.add("handled", BigInt(job.value))
      await job.done(tx)
    })
  }
  const options = { concurrency: p.rng.between(1, 4), retry: "50ms", jitter: 0.5 }
  const limit = p.rng.pick([{}, { groupConcurrency: 2 }, { keepOrder: true }])
  const consumers = [1, 2].map(() => queue.consume(handle, { ...options, ...limit }))
  await send()
  while (Object.values(await queue.counts()).some((count) => count > 0)) await pause(100)
  await Promise.all(consumers.map((consumer) => consumer.stop()))
  return db.total("handled")
}

/** Opens the database with three accounts. */
export const openBank = async (p: Program, { fields, objects }: Library) => {
  await p.open()
  const { db, reefkv } = p
  const value = objects.plain({
    team: fields.number,
    cents: p.rng.pick([fields.number, fields.awaited ?? fields.number])
  })
  const options = p.some({ groupCommit: true }, 0.5)
  const accounts = reefkv.collection("accounts", { key: [Number], value, index: ["team"], ...options })
  const jobs = reefkv.queue(queueName, { value: reefkv.unchecked() })
  await p.step(firstWrite, () => db.in(accounts).putMany([0, 1, 2].map((id) => [id, { team: id % 2, cents: 100 }])))
  const tasks = tasksOf(p, accounts, jobs)
  return { accounts, jobs, options, value, tasks }
}

export const concurrent = async (p: Program, library: Library): Promise<void> => {
  const { accounts, jobs, options, tasks, value } = await openBank(p, library)
  const { db, reefkv } = p
  const state = async () => [await db.in(accounts).list().toArray(), await db.total("count")]
  const crowd = () =>
    Promise.all(Array.from({ length: 12 }, () => p.rng.pick(Object.values(tasks))).map((task) => task()))

  await p.concurrentStep("many tasks", () => crowd().then(state))
  const besideWatch = async () => {
    const stop = new AbortController()
    const watch = db.in(accounts).watch({ signal: stop.signal })
    await watch.ready
    const live = db.live((snapshot) => snapshot.in(accounts).list().toArray(), { signal: stop.signal })
    const followed = Promise.all([Array.fromAsync(watch), Array.fromAsync(live)])
    await crowd()
    await pause(1_000)
    stop.abort()
    const [changes, results] = await followed
    const lastValues = new Map(changes.map(({ key, value }) => [key[0], value]))
    return [[...lastValues].sort(([a], [b]) => a - b), results.at(-1)]
  }
  if (!isRealTime) await p.concurrentStep("tasks beside a watch and a live query", besideWatch)
  await p.concurrentStep("one unique value", async () => {
    const names = db.in(reefkv.collection("names", { key: [Number], value: reefkv.unchecked(), unique: ["name"] }))
    const outcomes = await Promise.allSettled([0, 1, 2, 3].map((id) => names.insert(id, { name: "a" })))
    return [outcomes.map(({ reason }) => reason?.reason ?? "inserted").sort(), await names.count()]
  })
  await p.concurrentStep("tasks beside a backfill", async () => {
    const newer = reefkv.collection("accounts", { key: [Number], value, index: ["team", "cents"], ...options })
    await Promise.all([crowd(), db.indexed(newer)])
    return [await db.in(newer).listBy("cents").toArray(), (await db.checkIndexes(newer)).faults]
  })
  await p.concurrentStep("jobs", () => {
    const sends = Array.from({ length: 12 }, (_, at) => [
      at,
      p.some({ group: p.rng.pick(["g", "h"]), delay: "30ms" }, 0.5)
    ])
    return withConsumers(p, jobs, () => Promise.all([crowd(), ...sends.map((args) => db.in(jobs).send(...args))]))
  })
}
