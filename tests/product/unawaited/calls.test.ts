/** A transaction whose function leaves a call behind writes nothing, and a correct program is never refused. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { Readable } from "node:stream"
import { Effect, Exit, Scope, Stream } from "effect"
import { startClusterIn } from "../../../packages/ctl/test/support/cluster.ts"
import {
  collection,
  connect,
  type Database,
  KvError,
  open,
  queue,
  unchecked
} from "../../../packages/reefkv/src/index.ts"

const source = collection("source", { key: [Number], value: unchecked(), index: ["n"] })
const three = [1, 2, 3]
const failureOf = (call: Promise<unknown>) => call.then(expect.unreachable, (error) => error)
const expectRefusal = async (call: Promise<unknown>) => {
  const error = await failureOf(call)
  expect(error).toBeInstanceOf(KvError)
  expect(error.reason).toBe("invalid-argument")
  expect(error.message).toMatch(/nothing was written.*await Promise\.all\(items\.map/)
}
const checkedBy = (validate) => ({ "~standard": { version: 1, vendor: "test", validate } })

describe.each(["in memory", "on a cluster"])("%s", (where) => {
  const scope = Scope.makeUnsafe()
  let db: Database
  let names = 0
  const newRows = (options = {}) => collection(`rows${names++}`, { key: [Number], value: unchecked(), ...options })
  const newQueue = (value = unchecked()) => queue(`jobs${names++}`, { value })
  beforeAll(async () => {
    db = where === "in memory" ? await open() : await connect((await startClusterIn(scope)).address)
    await db.in(source).putMany(Array.from({ length: 1_200 }, (_, n) => [[n], { n }]))
    for (const n of three) await db.add(["visits", n], 1n)
    await db.raw.transaction((tx) => three.map((n) => tx.put(`source/${n}`, "v")))
  }, 120_000)
  afterAll(async () => {
    await db.close()
    await Effect.runPromise(Scope.close(scope, Exit.void))
  })

  const calls = {
    get: (tx) => tx.in(source).get(1),
    getMany: (tx) => tx.in(source).getMany(three),
    count: (tx) => tx.in(source).count(),
    "a list's toArray": (tx) => tx.in(source).by("n", 1).toArray(),
    "a loop over a list": (tx) => Array.fromAsync(tx.in(source).list({ limit: 3 })),
    "a loop over find": (tx) => Array.fromAsync(tx.in(source).find({ n: 1 })),
    "a loop over counters": (tx) => Array.fromAsync(tx.counters({ prefix: "visits" })),
    "the counters' page": (tx) => tx.counters().page(),
    total: (tx) => tx.total(["visits", 1]),
    expiresIn: (tx) => tx.expiresIn(["visits", 1]),
    timestamp: (tx) => tx.timestamp(),
    add: (tx) => tx.add("other", 1n),
    deleteCounter: (tx) => tx.deleteCounter("other"),
    put: (tx, rows) => tx.in(rows).put(9, {}),
    "a list's patch": (tx, rows) => tx.in(rows).list().patch({ n: 1 }),
    clear: (tx, rows) => tx.in(rows).clear(),
    send: (tx, _, jobs) => tx.in(jobs).send(1, { id: "a" }),
    cancel: (tx, _, jobs) => tx.in(jobs).cancel("a")
  }

  test.each(Object.keys(calls))("%s must be awaited, and so must a task that begins with it", async (name) => {
    const [rows, jobs] = [newRows(), newQueue()]
    const task = async (tx) => {
      await calls[name](tx, rows, jobs)
      await tx.in(rows).put(1, {})
    }
    const after = (last) =>
      db.transaction(async (tx) => {
        await tx.in(rows).put(0, {})
        return last(tx)
      })
    await expectRefusal(after((tx) => void calls[name](tx, rows, jobs)))
    await expectRefusal(after((tx) => void task(tx)))
    await expectRefusal(db.transaction((tx) => void task(tx)))
    expect([await db.in(rows).count(), (await db.in(jobs).counts()).waiting]).toEqual([0, 0])
    await after(task)
    expect(await db.in(rows).get(1)).toEqual({})
  })

  const rawCalls = {
    get: (tx) => tx.get("source/1"),
    getString: (tx) => tx.getString("source/1"),
    getMany: (tx) => tx.getMany(["source/1"]),
    getForUpdate: (tx) => tx.getForUpdate("source/1"),
    lock: (tx) => tx.lock(["source/1"]),
    timestamp: (tx) => tx.timestamp(),
    "a scan's toArray": (tx) => tx.scan({ prefix: "source/" }).toArray(),
    "a loop over a scan": (tx) => Array.fromAsync(tx.scan({ prefix: "source/" })),
    "a loop over strings": (tx) => Array.fromAsync(tx.scan({ prefix: "source/" }).strings()),
    "a loop over pages": (tx) => Array.fromAsync(tx.scan({ prefix: "source/" }).pages()),
    "nothing but microtasks": async () => {
      for (let i = 0; i < 20; i++) await undefined
    }
  }

  test.each(Object.keys(rawCalls))("a raw transaction must await a task that begins with %s", async (name) => {
    const prefix = `raw${names++}/`
    const stored = async () => (await db.raw.snapshot().scan({ prefix }).toArray()).length
    const run = (awaits: boolean) =>
      db.raw.transaction(async (tx) => {
        tx.put(`${prefix}0`, "v")
        const task = rawCalls[name](tx).then(() => tx.put(`${prefix}1`, "v"))
        if (awaits) await task
      })
    await expectRefusal(run(false))
    expect(await stored()).toBe(0)
    await run(true)
    expect(await stored()).toBe(2)
  })

  test.each([
    ["done", (job, tx) => job.done(tx)],
    ["postpone", (job, tx) => job.postpone("1h", tx)],
    ["again", (job, tx) => job.again(2, { delay: "1h" }, tx)]
  ])("a job's transaction must await job.%s", async (_, end) => {
    const [rows, jobs] = [newRows(), newQueue()]
    const { promise, reject, resolve } = Promise.withResolvers<void>()
    const handle = async (job) => {
      const run = (awaits: boolean) =>
        db.transaction(async (tx) => {
          await tx.in(rows).put(0, {})
          const ending = end(job, tx)
          if (awaits) await ending
        })
      await expectRefusal(run(false))
      expect([await db.in(rows).count(), await db.in(jobs).counts()]).toMatchObject([0, { running: 1, delayed: 0 }])
      await run(true)
    }
    await db.in(jobs).send(1, { id: "a" })
    const consumer = db.in(jobs).consume((job) => handle(job).then(resolve, reject))
    await promise.finally(() => consumer.stop())
    expect(await db.in(rows).count()).toBe(1)
  })

  test("a caught Promise.all is refused, because its other calls are still running", async () => {
    const rows = newRows()
    await expectRefusal(
      db.transaction(async (tx) => {
        await Promise.all([tx.in(source).insert(1, {}), ...three.map((n) => tx.in(rows).put(n, {}))]).catch(String)
      })
    )
    expect(await db.in(rows).count()).toBe(0)
  })

  test("a loop of reads that never ends does not delay the refusal until the timeout", async () => {
    let looping: Promise<unknown>
    const loop = async (tx) => {
      for (;;) await tx.in(source).get(1)
    }
    await expectRefusal(
      db.transaction(
        async (tx) => {
          await tx.in(newRows()).put(1, {})
          looping = failureOf(loop(tx))
        },
        { timeoutMs: 60_000 }
      )
    )
    expect((await looping).message).toContain("the transaction has ended")
    const onlyReading = (tx) => {
      looping = failureOf(loop(tx))
    }
    await db.transaction(onlyReading, { timeoutMs: 60_000 })
    expect((await looping).message).toContain("the transaction has ended")
  })

  test("the function's own error is reported, although it leaves a call behind", async () => {
    const error = new Error("sold out")
    let reading: Promise<unknown>
    const failing = db.transaction((tx) => {
      reading = Promise.allSettled([tx.in(source).count()])
      throw error
    })
    expect(await failureOf(failing)).toBe(error)
    await reading
  })

  /** Each program writes the rows 1 to 3 with `put`. */
  const correct = {
    "Promise.all": (tx, put) =>
      Promise.all(
        three.map((n) =>
          tx
            .in(source)
            .get(n)
            .then(() => put(n))
        )
      ),
    "Promise.allSettled with a failure": (tx, put) =>
      Promise.allSettled([tx.in(source).insert(1, {}), ...three.map(put)]),
    "a break from a long list": async (tx, put) => {
      for await (const [[n]] of tx.in(source).list({ from: [1] })) {
        await put(n)
        if (n === 3) break
      }
    },
    "a return from a loop over counters": async (tx, put) => {
      await Promise.all(three.map(put))
      for await (const counter of tx.counters()) return counter
    },
    "an iterator that is left open": async (tx, put) => {
      await Promise.all(three.map(put))
      await tx.in(source).list()[Symbol.asyncIterator]().next()
    },
    "a list that is never read": async (tx, put) => {
      await Promise.all(three.map(put))
      tx.in(source).list()
    },
    "a caught exists": async (tx, put) => {
      await Promise.all(three.map(put))
      await tx.in(source).insert(1, {}).catch(String)
    },
    "a returned promise that follows unawaited writes": (_, put) => three.map(put).at(-1),
    "a loader that batches the reads of several tasks": (tx, put) => {
      const loaded = new Promise((resolve) => process.nextTick(resolve)).then(() => tx.in(source).getMany(three))
      return Promise.all(three.map((n) => loaded.then(() => put(n))))
    },
    "a read through db that is left running": async (_, put) => {
      await Promise.all(three.map(put))
      void db.in(source).get(1)
    },
    "Effect.forEach": (_, put) =>
      Effect.runPromise(Effect.forEach(three, (n) => Effect.promise(() => put(n)), { concurrency: "unbounded" })),
    "a Stream that takes a part of a list": (tx, put) =>
      Stream.fromAsyncIterable(tx.in(source).list({ from: [1] }), String).pipe(
        Stream.take(3),
        Stream.runForEach(([[n]]) => Effect.promise(() => put(n))),
        Effect.runPromise
      )
  }

  test.each(Object.keys(correct))("a correct program commits: %s", async (name) => {
    const rows = newRows()
    await db.transaction((tx) => correct[name](tx, (n) => tx.in(rows).put(n, {})))
    expect(await db.in(rows).list().keys()).toEqual([[1], [2], [3]])
  })

  test("a raw transaction commits after a break from a scan", async () => {
    await db.raw.transaction(async (tx) => {
      for await (const [, value] of tx.scan({ prefix: "source/" })) return tx.put("first", value)
    })
    expect(await db.raw.snapshot().getString("first")).toBe("v")
  })

  const sources = {
    "a list": [(body) => db.transaction(body), (tx) => tx.in(source).list(), (tx) => tx.add("streams", 1n)],
    counters: [
      (body) => db.transaction(body),
      (tx) => tx.counters({ prefix: "visits" }),
      (tx) => tx.add("streams", 1n)
    ],
    "a scan": [
      (body) => db.raw.transaction(body),
      (tx) => tx.scan({ prefix: "source/" }),
      (tx) => tx.put("streams", "v")
    ]
  }
  const firstOf = async (items) => {
    for await (const item of items) return item
  }

  test.each(Object.keys(sources))("an early exit from a Node stream over %s commits", async (name) => {
    const [transaction, itemsOf, write] = sources[name]
    for (const exit of [firstOf, (stream) => stream.find(() => true), (stream) => stream.take(1).toArray()]) {
      for (const writes of [false, true]) {
        const found = await transaction(async (tx) => {
          if (writes) await write(tx)
          return exit(Readable.from(itemsOf(tx)))
        })
        expect(found).toBeDefined()
      }
    }
  })

  test.each(Object.keys(sources))("a task that leaves a loop over %s and then writes must be awaited", async (name) => {
    const [transaction, itemsOf, write] = sources[name]
    await expectRefusal(transaction((tx) => void firstOf(itemsOf(tx)).then(() => write(tx))))
  })

  test("a write with onWrite commits", async () => {
    const rows = newRows({ onWrite: (row) => ({ ...row, isSeen: true }) })
    await db.transaction((tx) => tx.in(rows).put(1, {}))
    expect(await db.in(rows).get(1)).toEqual({ isSeen: true })
  })

  test.each(["collection", "queue"])("the schema of a %s can read earlier writes, and write", async (kind) => {
    const rows = newRows()
    await db.transaction(async (tx) => {
      const value = checkedBy(async (given) => {
        await tx.in(rows).put(2, await tx.in(rows).get(1))
        return { value: given }
      })
      const first = tx.in(rows).put(1, { kind })
      // Only the schema of a queue waits for earlier calls.
      if (kind === "collection") await first
      return Promise.all([
        first,
        kind === "queue" ? tx.in(newQueue(value)).send(1) : tx.in(newRows({ value })).put(1, 1)
      ])
    })
    expect(await db.in(rows).get(2)).toEqual({ kind })
  })

  test("a task's write is never committed, however shortly after the function's return it starts", async () => {
    // The function's return is noticed only after one microtask.
    for (let microtasks = 2; microtasks < 16; microtasks++) {
      const key = `late/${microtasks}`
      const task = async (tx) => {
        for (let i = 0; i < microtasks; i++) await undefined
        tx.put(`${key}/first`, "v")
        await Bun.sleep(1)
        tx.put(`${key}/second`, "v")
      }
      const tasks: Array<Promise<unknown>> = []
      await db.raw.transaction((tx) => void tasks.push(task(tx).catch(() => {}))).catch(() => {})
      await Promise.all(tasks)
    }
    expect(await db.raw.snapshot().scan({ prefix: "late/" }).toArray()).toEqual([])
  })

  test("a write after the commit fails, and says that the transaction went on without it", async () => {
    const rows = newRows()
    const { tx } = await db.transaction((tx) => ({ tx }))
    const error = await failureOf(tx.in(rows).put(1, {}))
    expect([error.reason, error.message]).toEqual(["invalid-argument", expect.stringContaining("went on without it")])
  })
})
