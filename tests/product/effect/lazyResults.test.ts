/** A function that returns an Effect or a generator has not done its work, so it must fail. Any other value is a result. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { runInNewContext } from "node:vm"
import * as v4 from "effect"
import * as v3 from "effect3"
import { collection, type Database, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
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
  failure: Exit.fail("no"),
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
