/** What the application sees in `simulate`: its globals, its faults, and the end of a run. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { setTimeout as sleep } from "node:timers/promises"
import { collection, queue, unchecked } from "reefkv"
import { SimulationError, simulate } from "reefkv/testing"
import { z } from "zod"
import { faultKinds, planOf } from "../../../packages/reefkv/src/simulation/Plan.ts"
import { runSeed } from "../../../packages/reefkv/src/simulation/runSeed.ts"
import { Story } from "../../../packages/reefkv/src/simulation/Story.ts"

setDefaultTimeout(120_000)

const rows = collection("rows", { key: [String], value: unchecked() })
const mails = queue("mails", { value: unchecked() })

/** One run without faults, which must pass. */
const calmRun = async (options) => {
  const result = await runSeed(planOf({ faults: false, ...options }), 1)
  expect(result.failure).toBeUndefined()
  return result
}

/** The story of the first seed that fails with one kind of fault. */
const failingStory = async (kind, options): Promise<string> => {
  const plan = planOf({ faults: Object.fromEntries(faultKinds.map((one) => [one, one === kind])), ...options })
  for (let seed = 1; seed <= 20; seed++) {
    const { failure, story } = await runSeed(plan, seed)
    if (failure === undefined) continue
    expect(failure.message).toStartWith("check threw")
    return story.whole()
  }
  throw new Error("no seed has failed")
}

test("a failure names its seed, tells who called what, and repeats", async () => {
  const book = (db, { name }) =>
    db.transaction(async (tx) => {
      if ((await tx.in(rows).count()) === 0) await tx.in(rows).put([name], "booked")
    })
  const check = async (db) => expect(await db.in(rows).count()).toBe(1)
  const options = { processes: { ada: book, bob: book }, check, faults: false }
  const error = await simulate({ ...options, options: { isolation: "snapshot" }, seed: 2 }).catch((thrown) => thrown)
  expect(error).toBeInstanceOf(SimulationError)
  expect([error.reason, error.seed]).toEqual(["failed", 2])
  expect(error.cause.message).toContain("toBe")
  expect(error.message).toMatch(/^seed 2: check threw.*bob +tx.rows.count\(\) → 0.*\{ seed: 2 \}/s)
  expect(error.story).toMatch(/ada +tx.rows.put\(\["ada"\], "booked"\) is done/)
  await calmRun(options)
})

test("a lost answer reaches the caller as undetermined, although the write is committed", async () => {
  const story = await failingStory("lostAnswers", {
    processes: { ada: (db) => db.add(["visits"], 1n) },
    check: async (db) => expect(await db.total(["visits"])).toBe(1n)
  })
  expect(story).toMatch(/its answer is lost.*fails with KvError undetermined.*crashes.*starts again/s)
})

test("after a partition, undetermined can also mean that nothing was written", async () => {
  const story = await failingStory("partitions", {
    processes: { ada: (db) => db.raw.put("a", "1").catch((error) => expect(error.reason).toBeString()) },
    check: async (db) => expect(await db.raw.getString("a")).toBe("1")
  })
  expect(story).toMatch(/does not reach the cluster.*db.raw.put\("a", "1"\) fails with KvError undetermined/s)
})

test("a kill comes between a commit and the next statement, and runs no finally", async () => {
  const story = await failingStory("kills", {
    state: () => ({ sent: 0 }),
    processes: {
      ada: async (db, { state }) => {
        if ((await db.in(rows).get("order")) !== undefined) return
        await db
          .in(rows)
          .put(["order"], "paid")
          .finally(() => state.sent++)
      }
    },
    check: (_, { state }) => expect(state.sent).toBe(1)
  })
  expect(story).toContain("killed after a store has accepted the commit of rows.put")
})

test("a pause outlasts the lease of a lock", async () => {
  const work = (db, { state }) =>
    db.lock(["report"], { ttl: "5s" }, async () => {
      state.most = Math.max(state.most, ++state.inside)
      await sleep(50)
      state.inside--
    })
  const story = await failingStory("pauses", {
    state: () => ({ inside: 0, most: 0 }),
    processes: { ada: work, bob: work },
    check: (_, { state }) => expect(state.most).toBe(1)
  })
  expect(story).toContain("longer than its lease of 5 s")
})

test("a conflict makes a function run again, even without a second process", async () => {
  const story = await failingStory("conflicts", {
    state: () => ({ runs: 0 }),
    processes: { ada: (db, { state }) => db.transaction((tx) => tx.in(rows).put(["a"], ++state.runs)) },
    check: (_, { state }) => expect(state.runs).toBe(1)
  })
  expect(story).toMatch(/FAULT: the commit meets a conflict\n.*runs its function again/)
})

test("the story tells that the function of an update runs again", async () => {
  const story = await failingStory("conflicts", {
    state: () => ({ runs: 0 }),
    setup: (db) => db.in(rows).put(["a"], 0),
    processes: { ada: (db, { state }) => db.in(rows).update(["a"], () => ++state.runs) },
    check: (_, { state }) => expect(state.runs).toBe(1)
  })
  expect(story).toContain('rows.update(["a"]) runs its function again')
})

test("an AggregateError is a crash only if faults explain all of its errors", async () => {
  const runWith = (others) => {
    const ada = (db) => Promise.any([db.add(["a"], 1n), ...others()])
    return runSeed(planOf({ processes: { ada } }), 1)
  }
  const explained = await runWith(() => [])
  expect(explained.failure).toBeUndefined()
  expect(explained.story.whole()).toContain("crashes with AggregateError")
  const mixed = await runWith(() => [Promise.reject(new TypeError("a bug"))])
  expect(mixed.failure?.message).toStartWith("ada threw: AggregateError")
})

test("a correct application passes, and the report counts its faults", async () => {
  const report = await simulate({
    seeds: 4,
    state: () => new Set(),
    processes: {
      shop: async (db) => {
        for (const id of ["a", "b", "c"]) await db.transaction((tx) => tx.in(mails).send(id, { id, keepId: "1h" }))
      }
    },
    workers: { mailer: (db, { state }) => db.in(mails).consume((job) => state.add(job.value), { lease: "3s" }) },
    check: (_, { state }) => expect([...state].sort()).toEqual(["a", "b", "c"])
  })
  expect(Object.keys(report.faults).sort()).toEqual([...faultKinds].sort())
  // The variable REEFKV_SEED leaves one seed.
  if (process.env["REEFKV_SEED"] !== undefined) return
  expect(new Set(report.seeds.map(({ hash }) => hash)).size).toBe(4)
  expect(Math.min(report.faults.kills, report.faults.lostAnswers)).toBeGreaterThan(0)
})

test("timers keep their order and their context, and the clocks follow them", () =>
  calmRun({
    processes: {
      ada: async () => {
        const order = []
        const storage = new AsyncLocalStorage()
        const [wallMs, monotonicMs] = [Date.now(), performance.now()]
        for (const name of ["a", "b", "c", "d"]) storage.run(name, setTimeout, () => order.push(storage.getStore()), 10)
        clearTimeout(Number(setTimeout(() => order.push("cleared"), 5)))
        setImmediate(() => order.push("immediate"))
        const interval = setInterval(() => order.push("interval"), 400)
        const signal = AbortSignal.timeout(1_000)
        const error = await sleep(5_000, undefined, { signal }).catch((thrown) => thrown)
        clearInterval(interval)
        await Bun.sleep(1_000)
        expect(order).toEqual(["immediate", "a", "b", "c", "d", "interval", "interval"])
        expect([error.name, error.cause.name]).toEqual(["AbortError", "TimeoutError"])
        expect([Date.now() - wallMs, Math.round(performance.now() - monotonicMs)]).toEqual([2_000, 2_000])
        expect(new Date()).toEqual(new Date(wallMs + 2_000))
        expect(new Date().constructor).toBe(Date)
      }
    }
  }))

test("check waits for calls and timers that a process has left, for delayed jobs, and for workers", () =>
  calmRun({
    state: () => [],
    processes: {
      ada: (db) => {
        setTimeout(() => void db.in(rows).put(["late"], 1), 3_000)
        return db.in(mails).send("delayed", { delay: "10s" })
      }
    },
    workers: {
      mailer: (db, { state }) => db.in(mails).consume(({ value }) => state.push(value)),
      watcher: async (db, { signal, state }) => {
        for await (const { key } of db.in(rows).watch({ signal })) state.push(key[0])
        state.push("stopped")
      },
      sleeper: (_, { signal }) => sleep(1e9, undefined, { signal })
    },
    check: (_, { state }) => expect(state).toEqual(["late", "delayed", "stopped"])
  }))

test("check does not wait for a timer that would not keep a process alive", () =>
  calmRun({
    state: () => [],
    processes: { ada: (_, { state }) => setTimeout(() => state.push("rung"), 10_000).unref() },
    check: (_, { state }) => expect(state).toEqual([])
  }))

test("a deadline without any fault fails the seed, and the process does not start again", async () => {
  const ada = (db, { start }) => start === 1 && db.transaction(() => sleep(2_000), { timeoutMs: 500 })
  const { failure } = await runSeed(planOf({ faults: false, processes: { ada } }), 1)
  expect(failure?.message).toStartWith("ada threw: KvError deadline")
})

test("the first use of a definition gives the same run as a later one", async () => {
  const value = z.object({ a: z.object({ b: z.string().default("") }), c: z.string().default("") })
  const indexed = collection("indexed", { key: [String], value, index: ["a.b", "c"] })
  const ada = (db) => Promise.all([db.in(indexed).put(["a"], { a: {} }), db.in(rows).put(["a"], 1)])
  const first = await calmRun({ processes: { ada } })
  expect((await calmRun({ processes: { ada } })).hash).toBe(first.hash)
})

test("the application's text stays text in a story, and no getter runs", async () => {
  const ada = async (db, { log }) => {
    log("a\nb\u001b[2J")
    return {
      result: await db.transaction(() => ({
        get secret() {
          throw new Error("called")
        },
        long: "x".repeat(10_000)
      }))
    }
  }
  const lines = (await calmRun({ processes: { "ada\u001b[31m": ada } })).story.whole().split("\n")
  expect(lines).toHaveLength(4)
  expect(lines.join()).not.toContain("\u001b")
  expect(lines[2]).toMatch(/commits → \{ secret: getter, long: "x{60,90}…$/)
})

test("a long story is shortened to its faults and its end", () => {
  const story = new Story()
  for (let at = 0; at < 5_000; at++) story.add({ atMs: at, who: "ada", text: `call ${at}`, isFault: at === 700 })
  const short = story.short()
  expect(short.split("\n").length).toBeLessThanOrEqual(62)
  expect(short).toMatch(/call 699\n.*FAULT: call 700\n.*call 701\n[\s\S]*call 4999$/)
})

test("checkIndexes ends in virtual time, although its module is loaded on demand", () =>
  calmRun({
    processes: { writer: (db) => db.in(rows).put(["a"], 1) },
    check: async (db) => expect(await db.checkIndexes(rows)).toMatchObject({ rows: 1, faults: 0 })
  }))

test("references hold between processes, and checkReferences ends in virtual time", () => {
  const notes = collection("notes", {
    key: [String],
    value: unchecked(),
    index: ["row"],
    references: [{ on: "row", to: rows }]
  })
  const keys = [..."abcde"]
  let refusals = 0
  const writeAll = async (write) => {
    for (const key of keys) {
      await write(key).catch((error) => {
        expect(["missing-parent", "has-children"]).toContain(error.reason)
        refusals += 1
      })
    }
  }
  return calmRun({
    setup: async (db) => {
      await db.in(rows).putMany(keys.map((key) => [key, 1]))
      await db.checkReferences(notes)
    },
    processes: {
      adder: (db) => writeAll((row) => db.in(notes).put(row, { row })),
      remover: (db) => writeAll((row) => db.in(rows).delete(row))
    },
    check: async (db) => expect([(await db.checkReferences(notes)).missing, refusals]).toEqual([0, keys.length])
  })
})

test("a transaction checks its reads through db, and refuses a write that it awaits, as in a real process", async () => {
  const deposit = (db) => db.transaction(async (tx) => tx.in(rows).put(["n"], ((await db.in(rows).get("n")) ?? 0) + 1))
  const app = async (db) => {
    await Promise.all([deposit(db), deposit(db), deposit(db)])
    const refusal = await db.transaction(() => db.in(rows).put(["refused"], 1)).catch(({ reason }) => reason)
    expect(refusal).toBe("invalid-argument")
    await db.transaction(() => db.outside(() => db.in(rows).put(["outside"], 1)))
  }
  const check = async (db) => expect(await db.in(rows).getMany(["n", "refused", "outside"])).toEqual([3, undefined, 1])
  await calmRun({ processes: { app }, check })
})
