/** What ordinary libraries do in a simulated process: they keep state in their modules, compute, log, and open the database. */
import { expect, setDefaultTimeout, spyOn, test } from "bun:test"
import { pbkdf2, pbkdf2Sync, randomBytes, randomFillSync, scrypt, scryptSync } from "node:crypto"
import { once } from "node:events"
import fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Readable } from "node:stream"
import { setTimeout as sleep } from "node:timers/promises"
import { promisify } from "node:util"
import { createGunzip, gunzipSync, gzip, gzipSync } from "node:zlib"
import { type Consumer, collection, connect, type Database, open, queue, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"
import { JobOutcomes } from "../../../packages/reefkv/src/simulation/JobOutcomes.ts"
import { planOf } from "../../../packages/reefkv/src/simulation/Plan.ts"
import { runSeed } from "../../../packages/reefkv/src/simulation/runSeed.ts"
import { huntTest, sampleOf } from "../../../scripts/sample.ts"

setDefaultTimeout(120_000)

const rows = collection("rows", { key: [String], value: unchecked() })
const mails = queue("mails", { value: unchecked() })
const savedScrypt = promisify(scrypt)
const savedGzip = promisify(gzip)
const savedSetImmediate = setImmediate

const run = async (options, seed = 1) => {
  const result = await runSeed(planOf({ faults: false, ...options }), seed)
  expect(result.failure).toBeUndefined()
  return result
}

/** As in nanoid 3 and uuid 9. */
const makePooledIds = () => {
  const pool = Buffer.alloc(256)
  let used = pool.length
  return () => {
    if (used === pool.length) used = randomFillSync(pool) && 0
    used += 16
    return pool.toString("hex", used - 16, used)
  }
}

test("ids from a module's pool change neither the course of a seed nor its other random numbers, and never repeat", async () => {
  const newId = makePooledIds()
  const numbers = []
  const shop = async (db) => {
    const ids = Array.from({ length: 21 }, newId)
    expect(new Set(ids).size).toBe(21)
    numbers.push(`${Math.random()} ${randomBytes(4).toString("hex")} ${crypto.getRandomValues(new Uint8Array(300))}`)
    await db.transaction((tx) => Promise.all(ids.map((id) => tx.in(rows).put([id], 1))))
    for (const [key] of await db.in(rows).list({ limit: 3 }).toArray()) await db.in(rows).delete(...key)
  }
  const options = { processes: { shop }, faults: true }
  // This seed has the faults of the cluster.
  const runs = [await run(options, 7), await run(options, 7), await run(options, 7), await run(options, 7)]
  expect(runs[0].story.whole()).toContain("a region splits")
  expect(new Set(runs.map(({ hash }) => hash)).size).toBe(4)
  expect(new Set(runs.map(({ courseHash }) => courseHash)).size).toBe(1)
  expect(new Set(numbers).size).toBe(1)
})

test("a bug is reported with its seed, although the ids of its runs differ", async () => {
  const newId = makePooledIds()
  const error = await simulate({
    seed: 1,
    processes: { shop: (db) => db.in(rows).put([newId()], 1) },
    check: async (db) => expect(await db.in(rows).count()).toBe(1)
  }).catch((thrown) => thrown)
  expect([error.reason, error.seed]).toEqual(["failed", 1])
  expect(error.message).toContain("Some values differ between the runs of this seed")
})

test("computations give their real results in the order of their starts, and take no virtual time", () =>
  run({
    processes: {
      ada: async () => {
        const startMs = performance.now()
        const order = []
        const slow = promisify(pbkdf2)("a", "b", 20_000, 8, "sha256")
        const fast = crypto.subtle.digest("SHA-256", new Uint8Array(1))
        await Promise.all([slow.then(() => order.push("slow")), fast.then(() => order.push("fast"))])
        expect(order).toEqual(["slow", "fast"])
        expect(await slow).toEqual(pbkdf2Sync("a", "b", 20_000, 8, "sha256"))
        expect(await crypto.subtle.digest("none", new Uint8Array(1)).catch(({ name }) => name)).toBe(
          "NotSupportedError"
        )
        const hash = await Bun.password.hash("secret", { algorithm: "bcrypt", cost: 4 })
        expect(await Bun.password.verify("secret", hash)).toBe(true)
        expect(await savedScrypt("a", "b", 8, { N: 16 })).toEqual(scryptSync("a", "b", 8, { N: 16 }))
        expect(`${gunzipSync(await savedGzip("text"))}`).toBe("text")
        await new Promise((resolve) => savedSetImmediate(() => savedSetImmediate(resolve)))
        expect(performance.now()).toBe(startMs)
      }
    }
  }))

test("a stream of zlib waits for a reader that is slow in virtual time", () =>
  run({
    processes: {
      ada: async () => {
        let length = 0
        for await (const chunk of Readable.from([gzipSync(Buffer.alloc(500_000))]).pipe(createGunzip())) {
          length += await sleep(10, chunk.length)
        }
        expect(length).toBe(500_000)
      }
    }
  }))

test("a log is really written, and neither it nor a cached key changes the run", async () => {
  const directory = fs.mkdtempSync(join(tmpdir(), "reefkv-log-"))
  const fd = fs.openSync(join(directory, "log"), "a")
  const put = (db) => db.in(rows).put(["a"], 1)
  const logAndPut = async (db) => {
    expect(await promisify(fs.write)(fd, "a line\n")).toMatchObject({ bytesWritten: 7 })
    await promisify(fs.fsync)(fd)
    await crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["sign"])
    await put(db)
  }
  try {
    expect((await run({ processes: { ada: logAndPut } })).hash).toBe((await run({ processes: { ada: put } })).hash)
    expect(fs.readFileSync(join(directory, "log"), "utf8")).toBe("a line\n")
  } finally {
    fs.closeSync(fd)
    fs.rmSync(directory, { recursive: true })
  }
})

test.each(
  sampleOf(
    [
      ["globalThis", globalThis, () => open("never-created.db")],
      ["a module's variable", {}, () => connect("127.0.0.1:1")]
    ],
    (_, at) => at === 0
  )
)("a database and a consumer in %s belong to the process that uses them", async (_, holder, openIt) => {
  const shared = holder as { database?: Promise<Database>; consumer?: Consumer }
  const database = () => (shared.database ??= openIt())
  const start = async (_, { name, state }) => {
    const before = shared.consumer
    shared.consumer = (await database()).in(mails).consume(({ value }) => state.add(value).add(name), { lease: "3s" })
    await before?.stop()
  }
  const send = async (_, { name }) => (await database()).in(mails).send(name)
  // This seed has kills.
  const { faults } = await simulate({
    seed: 2,
    state: () => new Set(),
    processes: { ada: send, bob: send },
    workers: { first: start, second: start },
    check: async (db, { state }) => {
      expect([...state]).toEqual(expect.arrayContaining(["ada", "bob"]))
      await (await database()).raw.put("a", "1")
      expect(await db.raw.getString("a")).toBe("1")
    }
  })
  expect(faults.kills).toBeGreaterThan(0)
  expect(fs.existsSync("never-created.db")).toBe(false)
  if (holder === globalThis) expect("database" in globalThis || "consumer" in globalThis).toBe(false)
  else expect(await shared.database.then((db) => db.in(mails)).catch(String)).toContain("is used after it")
})

test("the options of open hold in a simulation", async () => {
  const record = async (_, { name }) => {
    const db = await open("app.db", name === "ada" ? { isolation: "snapshot" } : {})
    const isolation = await db.raw.transaction((tx) => tx.isolation)
    await db.in(rows).put([name], isolation)
    await db.close()
  }
  const check = async (db) => expect(await db.in(rows).getMany(["ada", "bob"])).toEqual(["snapshot", "serializable"])
  await run({ processes: { ada: record, bob: record }, check }, 2)
})

test("a consumer whose jobs never succeed gets a warning, and one that recovers does not", async () => {
  const warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  const receipts = queue("receipts", { value: unchecked() })
  const options = { attempts: 2, retry: "10ms" } as const
  try {
    await simulate({
      seed: 1,
      faults: false,
      processes: { shop: (db) => Promise.all([db.in(mails).send({}), db.in(receipts).send({})]) },
      workers: {
        mailer: (db) => db.in(mails).consume(({ value }) => value.to.address, options),
        printer: (db) => db.in(receipts).consume(({ attempt }) => expect(attempt).toBe(2), options)
      }
    })
    expect(warnings.mock.calls).toEqual([
      [expect.stringMatching(/no job of mails has succeeded in mailer: all 2 attempts have failed.*seed 1: TypeError/)]
    ])
  } finally {
    warnings.mockRestore()
  }
})

test("a consumer that has succeeded in an earlier seed gets no warning", async () => {
  const warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  try {
    await simulate({
      seeds: 2,
      faults: false,
      processes: { shop: (db) => db.in(mails).send({}) },
      workers: { mailer: (db, { seed }) => db.in(mails).consume(() => expect(seed).toBe(1), { attempts: 1 }) }
    })
    expect(warnings.mock.calls).toEqual([])
  } finally {
    warnings.mockRestore()
  }
})

test("a handler that has not read its signal succeeds after a pause beyond its lease, as in production", async () => {
  const faults = { lostAnswers: false, kills: false, partitions: false, cluster: false, clocks: false }
  const shop = (db) => Promise.all([1, 2, 3].map((value) => db.in(mails).send(value)))
  const mailer = (db) => db.in(mails).consume(() => sleep(500).then(() => db.in(mails).counts()), { lease: "1s" })
  const story = (await run({ processes: { shop }, workers: { mailer }, faults }, 2)).story.whole()
  expect(story).toMatch(/mailer +FAULT: paused/)
  expect(story).not.toContain("job-failed")
})

huntTest("a handler that returns after its timeout, or at its signal, has not succeeded", async () => {
  const warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  const receipts = queue("receipts", { value: unchecked() })
  try {
    await simulate({
      seed: 1,
      faults: false,
      processes: { shop: (db) => Promise.all([db.in(mails).send({}), db.in(receipts).send({}), sleep(3_000)]) },
      workers: {
        mailer: (db) => db.in(mails).consume(() => sleep(2_000), { attempts: 1, timeout: "1s" }),
        printer: (db) => db.in(receipts).consume(({ signal }) => once(signal, "abort"), { attempts: 1, timeout: "1s" })
      }
    })
    expect(warnings.mock.calls).toEqual(Array(2).fill([expect.stringContaining("the job timed out")]))
  } finally {
    warnings.mockRestore()
  }
})

const warningsOf = async (options) => {
  const warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  try {
    await simulate({ processes: { shop: (db) => Promise.all([1, 2].map((n) => db.in(mails).send(n))) }, ...options })
    return warnings.mock.calls.flat()
  } finally {
    warnings.mockRestore()
  }
}

test("a handler that always exceeds its timeout gets a warning, although faults can cause timeouts", async () => {
  const mailer = (db) => db.in(mails).consume(() => sleep(3_000), { attempts: 2, timeout: "1s" })
  expect(await warningsOf({ seed: 1, workers: { mailer } })).toEqual([
    expect.stringMatching(/no job of mails has succeeded in mailer.*the job timed out/)
  ])
})

test("a postpone that is not awaited is a success only if it works", async () => {
  const postponing = (until) => ({
    seed: 1,
    faults: false,
    workers: {
      mailer: (db) => db.in(mails).consume((job) => void job.postpone(job.value === 1 ? 5 : until), { attempts: 1 })
    }
  })
  expect(await warningsOf(postponing(5))).toEqual([expect.stringMatching(/all 2 attempts.*the time of postpone/)])
  expect(await warningsOf(postponing("1d"))).toEqual([])
})

test("beside a consumer that succeeds, errors that a fault explains give a warning only in a second seed", () => {
  const all = new JobOutcomes()
  const warningsAfter = (seed, error, isExplained) => {
    const one = new JobOutcomes()
    one.onSuccess("a", "mails")
    for (const _ of [1, 2]) one.onFailure("b", "mails", { seed, error, isExplained })
    all.add(one)
    return all.warnings()
  }
  expect(warningsAfter(1, "late", true)).toEqual([])
  expect(warningsAfter(2, "late", true)).toEqual([expect.stringMatching(/in b: all 4 .*seed 1: "late"/)])
  expect(warningsAfter(3, "typo", false)).toEqual([expect.stringMatching(/in b: all 6 .*seed 3: "typo"/)])
})

test("a listener for a signal of the operating system is removed at the end of the run", async () => {
  const counts = () => ["SIGINT", "SIGTERM"].map((name) => process.listenerCount(name))
  const before = counts()
  await run({ processes: { shop: (db) => void process.once("SIGTERM", () => db.close()).on("SIGINT", () => {}) } })
  expect(counts()).toEqual(before)
})

test("a job that is slow to end stays within its timeout", async () => {
  const shop = async (db) => {
    await db.in(mails).send({}, { id: "ada" })
    await sleep(3_000)
  }
  const faults = { lostAnswers: false, kills: false, partitions: false, cluster: false, clocks: false }
  const mailer = (db) => db.in(mails).consume(() => {}, { timeout: "1s" })
  const story = (await run({ processes: { shop }, workers: { mailer }, faults }, 9)).story.whole()
  expect(story).toContain("is slow to end")
  expect(story).not.toContain("job-failed")
})
