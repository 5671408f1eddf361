/**
 * A function that returns an Effect, a generator or a failed Exit has not done its work, so it must fail. Any other value
 * is a result.
 */
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test"
import { runInNewContext } from "node:vm"
import * as v4 from "effect"
import * as v3 from "effect3"
import * as v41 from "effect41"
import { guardedListener } from "../../../packages/client/src/index.ts"
import { collection, type Database, queue, UnrecoverableError, unchecked } from "../../../packages/reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const rows = collection("rows", { key: [Number], value: unchecked() })
const mails = queue("mails", { value: unchecked() })
const failure = (promise: Promise<unknown>) =>
  promise.then(
    () => "no error",
    (error: unknown) => error
  )

const effectsOf = ({ Effect }) => ({
  sync: Effect.sync(() => 1),
  promise: Effect.promise(async () => 1),
  gen: Effect.gen(function* () {}),
  fn: Effect.fn("work")(function* () {})(),
  map: Effect.map(Effect.sleep(1), () => 1),
  all: Effect.all([Effect.log("hello")]),
  scoped: Effect.scoped(Effect.never)
})
const valuesOf = ({ Cause, Data, Deferred, Effect, Exit, Layer, ManagedRuntime, Option, Queue, Ref, Stream }) => ({
  success: Exit.succeed(1),
  void: Effect.void,
  fiber: Effect.runFork(Effect.void),
  some: Option.some(1),
  none: Option.none(),
  taggedError: new (Data.TaggedError("Late"))(),
  error: new Data.Error(),
  cause: Cause.fail(1),
  deferred: Effect.runSync(Deferred.make()),
  ref: Effect.runSync(Ref.make(1)),
  queue: Effect.runSync(Queue.unbounded()),
  runtime: ManagedRuntime.make(Layer.empty),
  stream: Stream.make(1)
})
const named = (version: string, values: object) =>
  Object.entries(values).map(([name, value]) => [`${name} of ${version}`, value] as const)

const effects = [
  ...named("Effect 3", { ...effectsOf(v3), stm: v3.STM.succeed(1), micro: v3.Micro.sync(() => 1) }),
  ...named("Effect 4", effectsOf(v4))
]
const scoped3 = (effect) => v3.Effect.runPromise(v3.Effect.scoped(effect))
const values = [
  ...named("Effect 3", {
    ...valuesOf(v3),
    right: v3.Either.right(1),
    left: v3.Either.left(1),
    doneFiber: v3.Fiber.succeed(1),
    schemaError: new (v3.Schema.TaggedError()("Late", {}))({}),
    exception: new v3.Cause.NoSuchElementException(),
    config: v3.Config.string("HOST"),
    tag: v3.Context.GenericTag("Mailer"),
    latch: v3.Effect.unsafeMakeLatch(),
    fiberRef: v3.FiberRef.unsafeMake(1),
    mailbox: v3.Effect.runSync(v3.Mailbox.make()),
    microExit: v3.Micro.exitSucceed(1),
    pool: await scoped3(v3.Pool.make({ acquire: v3.Effect.void, size: 1 })),
    resource: await scoped3(v3.Resource.manual(v3.Effect.void)),
    scopedRef: await scoped3(v3.ScopedRef.make(() => 1))
  }),
  ...named("Effect 4", {
    ...valuesOf(v4),
    result: v4.Result.succeed(1),
    failedResult: v4.Result.fail(1),
    schemaError: new (v4.Schema.TaggedError()("Late", {}))({}),
    exception: new v4.Cause.NoSuchElementError(),
    config: v4.Config.String("HOST"),
    service: v4.Context.Service("Mailer")
  }),
  // Under jest, an error can come from another realm.
  ...named("another realm", { error: Object.assign(runInNewContext("new Error()"), { "~effect/Effect": {} }) }),
  ...named("JavaScript", {
    null: null,
    likeAnExit: { _tag: "Failure", _op: "Failure", cause: { _tag: "Fail", error: "no" } },
    array: [v4.Effect.sync(() => 1)],
    iterator: new Map([[1, 2]]).values(),
    iterable: { *[Symbol.iterator]() {} },
    generatorFunction: function* () {},
    withoutPrototype: Object.create(null)
  })
]

test("every Effect is refused, and every other value is returned", async () => {
  const returns = (value: unknown) => db.transaction(() => value).then((result) => result === value, String)
  for (const [name, effect] of effects) expect(await returns(effect), name).toContain("an Effect without running it")
  for (const [name, value] of values) expect(await returns(value), name).toBe(true)
})

describe.each([
  ["an Effect of version 3", "an Effect", () => v3.Effect.sync(() => 1)],
  ["an Effect of version 4", "an Effect", () => v4.Effect.sync(() => 1)],
  ["a promise of an Effect", "an Effect", async () => v4.Effect.sync(() => 1)],
  ["a generator", "a generator", function* () {}],
  ["an async generator", "a generator", async function* () {}]
])("a function that returns %s", (_, kind, lazy) => {
  const refusal = (what: string) => ({
    reason: "invalid-argument",
    message: expect.stringContaining(`${what} returned ${kind} without running it`)
  })

  test("commits no transaction", async () => {
    const ofRows = db.transaction((tx) => tx.in(rows).put([1], "row").then(lazy))
    expect(await failure(ofRows)).toMatchObject(refusal("transaction: the function"))
    expect(await db.in(rows).get([1])).toBeUndefined()
    const ofBytes = db.raw.transaction((txn) => {
      txn.put("key", "value")
      return lazy()
    })
    expect(await failure(ofBytes)).toMatchObject(refusal("transaction: the function"))
    expect(await db.raw.snapshot().get("key")).toBeUndefined()
  })

  test("fails its lock, which is then free", async () => {
    expect(await failure(db.lock("report", { ttl: "1h" }, lazy))).toMatchObject(refusal('["report"]: the function'))
    expect(await world.process().lock("report", { ttl: "1h", wait: "0s" }, () => "free")).toBe("free")
  })

  test("keeps its message for a retry, and then as a dead letter", async () => {
    const jobs = db.in(mails)
    await jobs.send("hello")
    jobs.consume(lazy, { attempts: 2, retry: "1s" })
    await world.clock.pause(10_000)
    expect(await Array.fromAsync(jobs.dead())).toMatchObject([
      { value: "hello", attempts: 2, error: refusal("mails: the handler").message }
    ])
  })
})

test("a transaction that returns an Effect in its second run does not commit either", async () => {
  let runs = 0
  const transaction = db.transaction(async (tx) => {
    await tx.in(rows).get([1])
    if (++runs === 1) await world.process().in(rows).put([1], "other")
    await tx.in(rows).put([1], "own")
    return runs === 1 ? undefined : v4.Effect.sync(() => 1)
  })
  expect(await failure(transaction)).toMatchObject({ reason: "invalid-argument" })
  expect([runs, await db.in(rows).get([1])]).toEqual([2, "other"])
})

test("a handler that returns a result or running work has succeeded", async () => {
  const jobs = db.in(mails)
  await db.transaction((tx) => Promise.all(values.map((_, at) => tx.in(mails).send(at))))
  jobs.consume(({ value }) => values[value as number]?.[1], { attempts: 1, concurrency: 50 })
  await world.clock.pause(10_000)
  expect(await jobs.counts()).toMatchObject({ waiting: 0, running: 0, dead: 0 })
})

const down = new UnrecoverableError("the mail server is down")
const failuresOf = ({ Effect, Exit }) => ({
  fail: Exit.fail(down),
  die: Exit.die(down),
  run: Effect.runPromiseExit(Effect.promise(() => Promise.reject(down))),
  withDefect: Effect.runPromiseExit(Effect.ensuring(Effect.fail(down), Effect.die("of the cleanup")))
})
const failures = [
  ...named("Effect 3", { ...failuresOf(v3), micro: v3.Micro.fail(down), microDefect: v3.Micro.exitDie(down) }),
  ...named("Effect 4", { ...failuresOf(v4), effect: v4.Effect.fail(down) }),
  ...named("Effect 4.1", failuresOf(v41))
]

describe("a failed Exit counts as a throw of its error", () => {
  test("in a transaction, which writes nothing", async () => {
    for (const [name, exit] of failures) {
      const returning = () => exit
      expect(await failure(db.transaction((tx) => tx.in(rows).put([1], "row").then(returning))), name).toBe(down)
      expect(await failure(db.raw.transaction(returning)), name).toBe(down)
    }
    for (const { Effect } of [v3, v4]) {
      const interrupted = db.transaction(() => Effect.runPromiseExit(Effect.interrupt))
      expect(await failure(interrupted)).toMatchObject({ reason: "closed" })
    }
    expect(await db.in(rows).count()).toBe(0)
  })

  test("in a handler, whose message is kept", async () => {
    const jobs = db.in(mails)
    await db.transaction((tx) => Promise.all(failures.map((_, at) => tx.in(mails).send(at))))
    jobs.consume(({ value }) => failures[value as number]?.[1], { concurrency: 50 })
    await world.clock.pause(10_000)
    const letter = { attempts: 1, error: `UnrecoverableError: ${down.message}` }
    expect(await Array.fromAsync(jobs.dead())).toMatchObject(failures.map(() => letter))
  })

  test("in the onProgress of load", async () => {
    expect(await failure(db.in(rows).load([[[1], "row"]], { onProgress: () => v4.Effect.fail(down) }))).toBe(down)
  })

  test("in a listener, which causes a warning", async () => {
    using warn = spyOn(process, "emitWarning").mockImplementation(() => {})
    guardedListener("onDamage", () => v3.Exit.fail(down))?.("a page is lost")
    await world.clock.pause(1)
    expect(warn.mock.calls).toEqual([[expect.stringContaining(down.message)]])
  })

  test("but not in a lock, which decides nothing by the result", async () => {
    const exit = v4.Exit.fail(down)
    expect(await db.lock("report", { ttl: "1h" }, () => exit)).toBe(exit)
  })
})

test("the other callbacks of a write cannot return an Effect in place of their result", async () => {
  const table = db.in(rows)
  await table.put([1], "row")
  for (const effect of [v3, v4].flatMap(({ Effect }) => [
    Effect.fail(down),
    Effect.succeed(false),
    Effect.sync(() => false)
  ])) {
    const hooked = db.in(collection("hooked", { key: [Number], value: unchecked(), onWrite: () => effect }))
    expect(await failure(table.update([1], () => effect))).toMatchObject({ reason: "invalid-value" })
    expect(await failure(hooked.put([1], "row"))).toMatchObject({ reason: "invalid-value" })
    expect(await failure(table.list({ where: () => effect }).delete())).toMatchObject({ reason: "invalid-argument" })
  }
  expect(await table.get([1])).toBe("row")
})
