import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type Consumer, collection, type Database, type Job, queue, unchecked } from "../../../reefkv/src/index.ts"
import { unpackKey } from "../../src/format/key.ts"
import { msOf } from "../../src/format/timestamps.ts"
import { observed } from "../observed.ts"

const mail = queue("mail", { value: z.object({ to: z.string() }) })
const sent = collection("sent", { key: [String], value: unchecked<number>() })

let world: VirtualStore
let store: Kv
let db: Database
let events: Array<string>
const consumers: Array<Consumer> = []
const program = (changes: Partial<Kv> = {}) =>
  world.process(
    {
      onEvent: (event) => {
        // jobs/failures.test.ts checks these.
        if (event.type === "job-failed" || event.type === "job-dead") return
        events.push(event.type === "failed" ? `${event.work}: ${event.error}` : event.type)
      }
    },
    changes
  )
beforeEach(async () => {
  world = await virtualStore()
  store = world.store
  events = []
  db = program()
})
afterEach(async () => {
  await Promise.all(consumers.splice(0).map((consumer) => consumer.stop()))
  await world.close()
  expect(events).toEqual([])
})

/** Collects what a consumer gets; `until(n)` ends when it has n of them. */
const collector = () => {
  const got: Array<string> = []
  const waiting: Array<() => void> = []
  return {
    got,
    add: (one: string) => {
      got.push(one)
      for (const check of waiting) check()
    },
    until: (count: number) =>
      new Promise<void>((resolve) => {
        const check = () => {
          if (got.length >= count) resolve()
        }
        waiting.push(check)
        check()
      })
  }
}
type Handle = (job: Job<{ to: string }>) => unknown
const consume = (handle: Handle, options = {}, on = db): Consumer => {
  const consumer = on.in(mail).consume(handle, options)
  consumers.push(consumer)
  return consumer
}
const dead = () => Array.fromAsync(db.in(mail).dead())

test("messages arrive in their order, also those that are sent while the consumer waits", async () => {
  const { add, got, until } = collector()
  for (const to of ["a", "b"]) await db.in(mail).send({ to })
  consume(({ value }) => add(value.to))
  await until(2)
  await db.transaction(async (tx) => {
    for (const to of ["c", "d", "e"]) await tx.in(mail).send({ to })
  })
  await until(5)
  expect(got).toEqual(["a", "b", "c", "d", "e"])
})

test("a signal stops the consumer after the messages that it is processing", async () => {
  const { add, got, until } = collector()
  const stop = new AbortController()
  for (const to of ["a", "b"]) await db.in(mail).send({ to })
  const consumer = consume(
    ({ value }) => {
      stop.abort()
      add(value.to)
    },
    { signal: stop.signal }
  )
  await until(1)
  await consumer.stop()
  consume(({ value }) => add(`${value.to} later`))
  await until(2)
  expect(got).toEqual(["a", "b later"])
  expect(() => consume(() => {}, { signal: stop })).toThrow("signal must be an AbortSignal")
})

test("a message is sent with the other writes of its transaction, or not at all", async () => {
  const { add, got, until } = collector()
  const failing = db.transaction(async (tx) => {
    await tx.in(mail).send({ to: "never" })
    throw new Error("mine")
  })
  await expect(failing).rejects.toThrow("mine")
  await db.in(mail).send({ to: "ada" })
  consume(({ value }) => add(value.to))
  await until(1)
  expect(got).toEqual(["ada"])
})

test("a delayed message is due after its delay, so later than one that is sent after it", async () => {
  const { add, got } = collector()
  await db.in(mail).send({ to: "later" }, { delay: "30s" })
  await db.in(mail).send({ to: "now" })
  consume(({ value }) => add(value.to))
  await world.clock.pause(29_900)
  expect(got).toEqual(["now"])
  await world.clock.pause(200)
  expect(got).toEqual(["now", "later"])
})

test("an error is followed by another attempt, and the last one by a dead letter that can be sent again", async () => {
  const { add, got, until } = collector()
  let isBroken = true
  const id = await db.in(mail).send({ to: "ada" })
  consume(
    ({ attempt, value }) => {
      add(`${value.to} ${attempt}`)
      if (isBroken) throw new Error("no connection")
    },
    { attempts: 3, retry: "1ms" }
  )
  await until(3)
  await world.clock.pause(1)
  expect(await dead()).toMatchObject([{ id, value: { to: "ada" }, attempts: 3, error: "Error: no connection" }])
  isBroken = false
  expect(await db.in(mail).resend(id)).toBe(true)
  await until(4)
  expect(got).toEqual(["ada 1", "ada 2", "ada 3", "ada 1"])
  expect(await dead()).toEqual([])
  expect(await db.in(mail).resend(id)).toBe(false)
  expect(await db.in(mail).discard(id)).toBe(false)
})

test("a consumer that stops in the middle loses nothing", async () => {
  const { add, got, until } = collector()
  await db.in(mail).send({ to: "ada" })
  const crashing = program()
  const { promise: started, resolve: start } = Promise.withResolvers<void>()
  const { promise: never } = Promise.withResolvers<void>()
  crashing.in(mail).consume(
    () => {
      start()
      return never
    },
    { lease: "30s" }
  )
  await started
  await crashing.close()
  consume(({ attempt, value }) => add(`${value.to} ${attempt}`))
  await until(1)
  expect(got).toEqual(["ada 1"])
})

test("a lease is renewed while the function runs, so that no other consumer gets the message", async () => {
  const { add, got, until } = collector()
  await db.in(mail).send({ to: "long" })
  const handle: Handle = async ({ signal, value }) => {
    // The second message is due after two leases.
    if (value.to === "long") await Promise.all([db.in(mail).send({ to: "short" }, { delay: "1m" }), until(1)])
    add(`${value.to} ${signal.aborted}`)
  }
  consume(handle, { lease: "30s" })
  consume(handle, { lease: "30s" })
  await until(2)
  expect(got).toEqual(["short false", "long false"])
})

test("the signal of a job is aborted at the end of its lease if the store does not answer", async () => {
  let isAway = false
  const transaction: Kv["transaction"] = (body, options) =>
    isAway ? Promise.reject(new Error("the store is away")) : store.transaction(body, options)
  const other = world.process({}, { transaction })
  await other.in(mail).send({ to: "ada" })
  const lostAfterMs = await new Promise<number>((resolve) => {
    const handle: Handle = async ({ signal }) => {
      const startMs = world.clock.nowMs()
      isAway = true
      await new Promise((lost) => signal.addEventListener("abort", lost, { once: true }))
      isAway = false
      resolve(world.clock.nowMs() - startMs)
    }
    consumers.push(other.in(mail).consume(handle, { lease: "30s" }))
  })
  expect(lostAfterMs).toBe(30_000)
})

test("done removes the message in the transaction of its effects", async () => {
  const { add, got, until } = collector()
  await db.in(mail).send({ to: "ada" })
  consume(
    async (job) => {
      await db.transaction(async (tx) => {
        await tx.in(sent).put([job.value.to], job.attempt)
        await job.done(tx)
      })
      add(job.value.to)
      throw new Error("after the transaction")
    },
    { retry: "1ms" }
  )
  await until(1)
  await db.in(mail).send({ to: "bob" })
  await until(2)
  expect(got).toEqual(["ada", "bob"])
  expect(await db.in(sent).get("ada")).toBe(1)
})

test("many consumers process each message once, and no more at a time than they may", async () => {
  const { add, got, until } = collector()
  const count = 200
  let running = 0
  let runningMax = 0
  await db.transaction(async (tx) => {
    for (let i = 0; i < count; i++) await tx.in(mail).send({ to: `${i}` })
  })
  const handle: Handle = async ({ value }) => {
    runningMax = Math.max(runningMax, ++running)
    await db.add(["handled"], 1n)
    await world.clock.pause(50)
    running--
    add(value.to)
  }
  for (let i = 0; i < 3; i++) consume(handle, { concurrency: 5 })
  await until(count)
  expect(new Set(got).size).toBe(count)
  expect(got).toHaveLength(count)
  expect(runningMax).toBeGreaterThan(5)
  expect(runningMax).toBeLessThanOrEqual(15)
})

test("a backlog is read from the last message on, not across the deleted ones each time", async () => {
  const { add, got, until } = collector()
  const count = 50
  const starts: Array<number> = []
  const frozen = (txn) =>
    observed(txn.frozenView(), ({ page }) => {
      if (page === undefined || page.form !== undefined) return
      const [, , kind, endMs] = unpackKey(page.range.end, [])
      const isOfLanes = kind !== "waiting" || Number(endMs) <= 1
      if (!isOfLanes) starts.push(Number(unpackKey(page.range.start, [])[3]))
    })
  const recording = (txn) =>
    new Proxy(txn, { get: (_, name) => (name === "frozenView" ? () => frozen(txn) : Reflect.get(txn, name)) })
  const transaction: Kv["transaction"] = (body, options) => store.transaction((txn) => body(recording(txn)), options)
  const nowMs = msOf(await store.snapshot().timestamp())
  await db.transaction(async (tx) => {
    for (let i = 0; i < count; i++) await tx.in(mail).send({ to: `${i}` })
  })
  const consumer = consume(({ value }) => add(value.to), {}, program({ transaction }))
  await until(count)
  await consumer.stop()
  expect(got).toEqual(Array.from({ length: count }, (_, i) => `${i}`))
  expect(starts.slice(0, count).filter((startMs) => startMs < nowMs - 1_000)).toHaveLength(1)
})

test("a message whose transaction commits after later messages were taken is processed too", async () => {
  const { add, got, until } = collector()
  await db.transaction(async (tx) => {
    await tx.in(mail).send({ to: "slow" })
    for (const to of ["a", "b", "c"]) await db.outside(() => db.in(mail).send({ to }))
    consume(({ value }) => add(value.to))
    await until(2)
  })
  await until(4)
  expect(got.toSorted()).toEqual(["a", "b", "c", "slow"])
})

test.each(["without", "with"])("done works if the lease was renewed during its transaction, %s locks", async (form) => {
  const due = async () => (await db.snapshot().in(mail.messages).list().toArray()).map(([[, dueMs]]) => dueMs)
  await db.in(mail).send({ to: "ada" })
  const ended = Promise.withResolvers<unknown>()
  const handle: Handle = (job) => {
    let isFirst = true
    const writing = db.transaction(async (tx) => {
      await tx.in(sent).put([job.value.to], job.attempt)
      await tx.timestamp()
      const [before] = await due()
      while (isFirst && (await due())[0] === before) await world.clock.pause(100)
      isFirst = false
      if (form === "with") await tx.add(["mails"], 1n)
      await job.done(tx)
    })
    return writing.then(due, String).then(ended.resolve)
  }
  consume(handle, { lease: "3s" })
  expect(await ended.promise).toEqual([])
  expect(await db.in(sent).get("ada")).toBe(1)
})

test("the next attempt gets the message as it was sent, also if the function has changed its value", async () => {
  const { add, got, until } = collector()
  await db.in(mail).send({ to: "ada" })
  const handle: Handle = ({ attempt, value }) => {
    add(value.to)
    value.to = "changed"
    if (attempt === 1) throw new Error("once")
  }
  consume(handle, { retry: "1ms" })
  await until(2)
  expect(got).toEqual(["ada", "ada"])
})

test("a thrown value that cannot become a string is a failed attempt like others", async () => {
  const { add, until } = collector()
  await db.in(mail).send({ to: "ada" })
  const handle: Handle = ({ value }) => {
    add(value.to)
    throw Object.create(null)
  }
  const consumer = consume(handle, { attempts: 1 })
  await until(1)
  await consumer.stop()
  expect(await dead()).toMatchObject([{ attempts: 1, error: "[object Object]" }])
})

test("closing the database ends a consumer whose function never returns, so that the process can exit", async () => {
  const { add, until } = collector()
  for (const to of ["ada", "bob"]) await db.in(mail).send({ to })
  const consumer = db.in(mail).consume(({ value }) => {
    add(value.to)
    return new Promise(() => {})
  })
  await until(1)
  await db.close()
  await consumer.stop()
})

test("nonsense is refused, and named", async () => {
  // @ts-expect-error: the value is wrong
  await expect(db.in(mail).send({ for: "ada" })).rejects.toThrow("mail: to: ")
  await expect(db.in(mail).send({ to: "ada" }, { delay: "soon" as never })).rejects.toThrow(
    "mail: delay must be a duration"
  )
  expect(() => db.in(mail).consume((() => {}) as Handle, { concurrency: 0 })).toThrow(
    "mail: concurrency must be an integer between 1 and 1000, got 0"
  )
  expect(() => db.in(mail).consume(undefined as never)).toThrow("mail: consume needs a function")
  await expect(db.in(mail).resend(7 as never)).rejects.toThrow("mail: the id must be a non-empty string")
  expect(() => db.in("mail" as never)).toThrow("in needs a definition from collection() or queue(), got string")
  // @ts-expect-error: a message is no row
  expect(() => db.in(mail).put([1], { to: "ada" })).toThrow(TypeError)
})

/** Computes for longer than two leases, between two pauses. */
const compute = async () => {
  await world.clock.pause(20)
  world.block(70_000)
  await world.clock.pause(20)
}
const stored = () => db.in(mail.messages).list().toArray()

test.each([1, 2])("a function that blocks the process beyond its lease runs once, with %d consumers", async (count) => {
  const aborted: Array<boolean> = []
  await db.in(mail).send({ to: "ada" })
  const handle: Handle = async ({ signal }) => {
    await compute()
    aborted.push(signal.aborted)
  }
  for (let i = 0; i < count; i++) consume(handle, { concurrency: 4 })
  await world.clock.pause(100_000)
  expect([aborted, await stored()]).toEqual([[false], []])
})

test.each([
  ["returns", 5, false],
  ["calls done", 5, true],
  ["returns after the last attempt", 1, false]
])("the success of a function that %s counts if another process has taken its message", async (_, attempts, isDone) => {
  await db.in(mail).send({ to: "ada" })
  const runs: Array<string> = []
  // The timers of this process do not ring while it computes.
  const pause = (_: number, signal?: AbortSignal) => world.clock.pause(3_600_000, signal)
  const blocked = world.process({ clock: { ...world.clock, pause } })
  const first: Handle = async (job) => {
    runs.push("first")
    const second: Handle = async () => {
      runs.push("second")
      if (attempts > 1) await world.clock.pause(15_000)
      throw new Error("too late")
    }
    consume(second, { attempts })
    await world.clock.pause(35_000)
    if (isDone) await blocked.transaction(job.done)
  }
  consume(first, { attempts }, blocked)
  await world.clock.pause(60_000)
  expect([runs, await stored()]).toEqual([["first", "second"], []])
})

test("a message that has moved is deleted like the others that end with it", async () => {
  for (const to of ["ada", "bob"]) await db.in(mail).send({ to })
  consume(() => world.clock.pause(1_000), { concurrency: 2 })
  await world.clock.pause(10)
  const [[key, message]] = await stored()
  await db.in(mail.messages).delete(...key)
  await db.in(mail.messages).put([key[0], key[1] + 1, key[2], key[3]], { ...message, hasPlace: true })
  await db.in(mail.messages).put(["place", 0, key[2], key[3]], { dueMs: key[1] + 1 })
  await world.clock.pause(1_000)
  expect(await stored()).toEqual([])
})

test("a message is deleted if the answer to the renewal of its lease was lost", async () => {
  let losses = 0
  const transaction: Kv["transaction"] = async (body, options) => {
    const result = await store.transaction(body, options)
    if (options?.timeoutMs !== undefined && losses++ === 0) throw new Error("no answer")
    return result
  }
  const aborted: Array<boolean> = []
  await db.in(mail).send({ to: "ada" })
  const handle: Handle = ({ signal }) => world.clock.pause(25_000).then(() => aborted.push(signal.aborted))
  consume(handle, {}, world.process({}, { transaction }))
  await world.clock.pause(26_000)
  expect([aborted, await stored()]).toEqual([[false], []])
})

test("an error whose text is cut in the middle of a character is stored", async () => {
  await db.in(mail).send({ to: "ada" })
  consume(() => Promise.reject(`a${"😀".repeat(600)}`), { attempts: 1 })
  await world.clock.pause(100)
  expect(await dead()).toMatchObject([{ error: expect.stringMatching(/^a😀/) }])
})
