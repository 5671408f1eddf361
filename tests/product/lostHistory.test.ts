/** What the users of a feed do once a store has answered it: docs/internals/feed-history.md. */
import { afterEach, expect, mock, test } from "bun:test"
import { Effect } from "effect"
import { watch } from "../../packages/database/src/background/changes.ts"
import { collection, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { interruptFeeds } from "./interruptFeeds.ts"
import { virtualStore } from "./virtualStore.ts"
import { inWorld, keysAt, problemOf, startWriter, until } from "./writerWorld.ts"

afterEach(() => mock.restore())

const users = collection("users", { key: [String], value: unchecked() })
const work = queue("work", { value: unchecked() })

test("after a loss all watches fail, a live query runs again, and a consumer and a lock go on without delay", async () => {
  await using world = await virtualStore()
  const interrupt = interruptFeeds()
  const [db, other] = [world.process(), world.process()]
  const seen = []
  for (const _ of [1, 2]) {
    Array.fromAsync(db.in(users).watch()).catch(({ code }) => seen.push(code))
    await world.clock.pause(50)
  }
  let runs = 0
  const live = db.live(async (view) => (await view.in(users).get("ada")) ?? ++runs)[Symbol.asyncIterator]()
  await live.next()
  const rerun = live.next()
  db.in(work).consume(() => void seen.push("job"))
  const holding = other.lock(["a"], { ttl: "1m" }, () => world.clock.pause(1_500))
  await world.clock.pause(50)
  const waiting = db.lock(["a"], { ttl: "1m", wait: "1m" }, async () => void seen.push("lock"))
  await world.clock.pause(50)
  interrupt("lost")
  await world.clock.pause(1_000)
  await other.in(work).send(1)
  await world.clock.pause(1_000)
  expect(seen).toEqual(["history-restored", "history-restored", "job", "lock"])
  expect((await rerun).value).toBe(2)
  await Promise.all([holding, waiting, live.return()])
})

test.each(["kept", "unknown"] as const)(
  "live queries and waiters read again only after a doubt: %s",
  async (verdict) => {
    await using world = await virtualStore()
    const interrupt = interruptFeeds()
    let runs = 0
    const live = world
      .process()
      .live(async (view) => (await view.in(users).get("ada")) ?? ++runs)
      [Symbol.asyncIterator]()
    await live.next()
    void live.next()
    // Consumers and locks wait by means of this function.
    const [notices, ending] = [[], new AbortController()]
    const lifetime = { clock: world.clock, signal: ending.signal }
    const waiting = watch(world.store, { prefix: Buffer.from("a") }, lifetime, (notice) => notices.push(notice))
    await world.clock.pause(1_000)
    interrupt(verdict)
    await world.clock.pause(3_000)
    expect([runs, notices]).toEqual(verdict === "kept" ? [1, ["gap"]] : [2, ["gap", "gap"]])
    ending.abort()
    await Promise.all([waiting, live.return()])
  }
)

test(
  "after a loss a backup begins a new base, or stops if the store lacks a commit that was sent",
  inWorld(function* ({ archive, store }) {
    const interrupt = interruptFeeds()
    let lacksCommits = false
    const { data } = store.endpoint
    const commitTsAt = (key, ts) => (lacksCommits ? Effect.undefined : data.commitTsAt(key, ts))
    const writer = yield* startWriter(
      { ...store, endpoint: { ...store.endpoint, data: { ...data, commitTsAt } } },
      archive
    )
    yield* writer.flush
    interrupt("lost")
    yield* until("the new base", () => writer.events.length === 3)
    expect(writer.events.map(({ type }) => type)).toEqual(["base", "gap", "base"])
    yield* store.write({ a: "1" })
    yield* writer.flush
    lacksCommits = true
    interrupt("lost")
    expect(yield* problemOf(writer)).toContain("but its store lacks that")
  })
)

test(
  "a base backup ends although its feed is interrupted again and again without a proof",
  inWorld(function* ({ archive, store }) {
    const interrupt = interruptFeeds()
    yield* store.write({ a: "1" })
    const create = (name, content) => Effect.delay(archive.create(name, content), name.startsWith("base/") ? 3_000 : 0)
    const writer = yield* startWriter(store, { ...archive, create })
    for (let second = 0; second < 30; second++) {
      yield* Effect.sleep(1_000)
      interrupt("unknown")
    }
    expect(writer.events.map(({ type }) => type)).toEqual(["base"])
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })
)
