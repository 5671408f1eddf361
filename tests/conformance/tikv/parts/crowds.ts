/**
 * Many callers of one row, range or queue. TiKV has no turns and no reservations, and checks no reads, so these checks show
 * what the client achieves with locks alone. They assert results and counts, and only print times.
 */
import { deepEqual, equal, ok } from "node:assert/strict"
import { collection, queue, unchecked } from "reefkv"
import { BatchLane } from "../../../../packages/client/src/store/BatchLane.ts"
import { crowds, layouts, upTo } from "../../../product/crowds/crowds.ts"
import { check, runPart } from "../checks.ts"
import { connectTo, startCluster } from "../clients.ts"
import { type Case, runCrowd } from "../crowds/runCrowd.ts"
import { until } from "../PdApi.ts"

const guests = { crowd: "three insert after a count", layout: "one region", waitMs: 0 } as const
const numbered = { key: [Number], value: unchecked<number>() } as const

/** The requests of all clients of this process to the stores. */
let requests = 0
const { send } = BatchLane.prototype
BatchLane.prototype.send = function (ticket) {
  requests++
  send.call(this, ticket)
}

await runPart(async () => {
  await using cluster = await startCluster({ apiVersion: "V2" })
  await using stack = new AsyncDisposableStack()
  const connect = async () => stack.use(await connectTo(cluster))
  const [rival, db] = [await connect(), await connect()]
  const four = [db, await connect(), await connect(), await connect()]

  let crowdsRun = 0
  const run = async (clients: number, one: Case) => {
    const setting = { cluster, name: `crowd${crowdsRun++}`, clients: four.slice(0, clients), rival }
    const before = requests
    const { runsMax, runsMean } = await runCrowd(setting, one)
    const sent = requests - before
    const note = `${runsMean.toFixed(1)} runs and ${(sent / one.callers).toFixed(1)} requests each, at most ${runsMax} runs`
    return { note, runsMax, sent }
  }

  for (const layout of Object.keys(layouts) as Array<Case["layout"]>) {
    for (const crowd of Object.keys(crowds)) {
      await check(`${crowd}, ${layout}, 20 callers in four clients`, async () => {
        const { note } = await run(4, { crowd, layout, callers: 20, waitMs: 0 })
        return note
      })
    }
  }

  for (const clients of [1, 4]) {
    await check(`1,000 guests send at most six times the requests of 200; clients: ${clients}`, async () => {
      const few = await run(clients, { ...guests, callers: 200 })
      const many = await run(clients, { ...guests, callers: 1_000 })
      const note = `${few.note}; then ${many.note}`
      ok(many.sent <= 6 * few.sent, note)
      return note
    })
  }

  await check("300 callers commit in two runs after one change of the row that they read", async () => {
    const crowd = "all read a row that changes once"
    const { note, runsMax } = await run(1, { crowd, layout: "one region", callers: 300, waitMs: 100 })
    equal(runsMax, 2, note)
    return note
  })

  /** A transaction copies what it reads, while the rival writes. Its first run takes `firstRunMs`, and the others 0.2 s. */
  const copyBeside = async (name: string, reads: "row" | "range", firstRunMs: number, options = {}) => {
    const [busy, copies] = [collection(name, numbered), collection(`${name}Copies`, numbered)]
    let [runs, writes, isOver] = [0, 0, false]
    const write = async () => {
      for (; !isOver; await Bun.sleep(20)) await rival.in(busy).put(reads === "row" ? 0 : writes, ++writes)
    }
    const copying = db
      .transaction(async (tx) => {
        const value = reads === "row" ? await tx.in(busy).get(0) : await tx.in(busy).count()
        const before = writes
        await Bun.sleep(runs++ === 0 ? firstRunMs : 200)
        if (reads === "range") await until("another insert", () => writes > before + 1)
        await tx.in(copies).put(0, value ?? 0)
      }, options)
      .then(
        () => "committed",
        (error) => error.code ?? String(error)
      )
      .finally(() => {
        isOver = true
      })
    const [outcome] = await Promise.all([copying, write()])
    equal(await db.in(copies).count(), outcome === "committed" ? 1 : 0, outcome)
    return { outcome, runs }
  }

  await check("the reader of a busy row commits after one slow run", async () => {
    const { outcome, runs } = await copyBeside("slow", "row", 5_200)
    equal(outcome, "committed")
    return `${runs} runs`
  })

  await check("the reader of a busy range fails with `contention`, unless it uses snapshot isolation", async () => {
    equal((await copyBeside("range", "range", 200, { attempts: 5 })).outcome, "contention")
    deepEqual(await copyBeside("isolated", "range", 200, { isolation: "snapshot" }), { outcome: "committed", runs: 1 })
  })

  await check("a fast writer does not starve a slow one", async () => {
    const rows = collection("starved", numbered)
    await db.in(rows).put(0, 0)
    let [fast, runs, isOver] = [0, 0, false]
    const updateFast = async () => {
      for (; !isOver; fast++) await rival.in(rows).update(0, (n) => n + 1)
    }
    const slow = db
      .transaction(async (tx) => {
        const [n = 0, before] = [await tx.in(rows).get(0), fast]
        await Bun.sleep(300)
        if (++runs === 1) await until("a conflicting update", () => fast > before + 1)
        await tx.in(rows).put(0, n + 1)
      })
      .finally(() => {
        isOver = true
      })
    await Promise.all([slow, updateFast()])
    equal(await db.in(rows).get(0), fast + 1)
    return `${runs} runs`
  })

  for (const groupCommit of [false, true]) {
    await check(`48 callers in four clients update one row${groupCommit ? ", with group commit" : ""}`, async () => {
      const rows = collection(`hot${groupCommit}`, { ...numbered, groupCommit })
      await db.in(rows).put(0, 0)
      const [before, updates] = [requests, 48 * 5]
      const answers: Array<number | undefined> = []
      let runs = 0
      const increment = (n: number) => {
        runs++
        return n + 1
      }
      const call = async (id: number) => {
        for (const _ of upTo(5)) answers.push(await four[id % 4]!.in(rows).update(0, increment))
      }
      await Promise.all(upTo(48).map(call))
      deepEqual(new Set(answers), new Set(upTo(updates).map((n) => n + 1)))
      equal(await rival.in(rows).get(0), updates)
      return `${(runs / updates).toFixed(1)} runs and ${((requests - before) / updates).toFixed(1)} requests each`
    })
  }

  for (const concurrency of [1, 8]) {
    await check(`four consumers with concurrency ${concurrency} run each job once`, async () => {
      const jobs = queue(`backlog${concurrency}`, { value: unchecked<number>() })
      const values = upTo(150)
      await rival.transaction((tx) => Promise.all(values.map((value) => tx.in(jobs).send(value))))
      const before = requests
      const handled = four.map((): Array<number> => [])
      const consumers = four.map((one, at) =>
        one.in(jobs).consume(({ value }) => void handled[at]!.push(value), { concurrency, lease: "1h" })
      )
      await until("all jobs have run", () => handled.flat().length >= values.length)
      await Promise.all(consumers.map((consumer) => consumer.stop()))
      const each = (requests - before) / values.length
      deepEqual(
        handled.flat().sort((a, b) => a - b),
        values
      )
      deepEqual(new Set(Object.values(await rival.in(jobs).counts())), new Set([0]))
      return `${handled.map(({ length }) => length).join(", ")} jobs, ${each.toFixed(1)} requests each`
    })
  }
})
