/** An automatic restore replaces a plain backup or a cluster only after its close was recorded (decision 42, rule A). */
import { describe, expect, test } from "bun:test"
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs"
import {
  abandonRestore,
  declareDead,
  hasMarks,
  openLocation,
  readState,
  readTimeline,
  recordClose,
  restoreAt,
  restoreIfEmpty,
  verifyArchive
} from "@reefkv/backup"
import { Effect, Exit, Fiber, Scope } from "effect"
import { open } from "../../../packages/reefkv/src/index.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import {
  closeArchive,
  gated,
  inWorld,
  keysAt,
  namesIn,
  openStore,
  problemOf,
  startWriter,
  typesOf,
  until,
  viewOf
} from "../writerWorld.ts"
import { makePrograms } from "./programs.ts"
import { startLinked } from "./standbyWorld.ts"

const inUse = { code: "archive-in-use" }
const stateOf = (archive) => Effect.flatMap(readTimeline(archive), (timeline) => readState(archive, timeline))
const idIn = ({ message }) => /declare-dead \S+ --database ([\d-]+)`/.exec(message)[1]
const send = (store, writer, changes) => Effect.andThen(store.write(changes), writer.flush)
const newCluster = Effect.map(openStore(), (store) => ({ ...store, endpoint: { ...store.endpoint, noun: "cluster" } }))
const newcomers = { container: openStore(), cluster: newCluster }

/** Each of these leaves an archive with the key `a` in the state that it is named after. */
const writers = {
  open: Effect.fnUntraced(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "1" })
    return writer
  }),
  closed: (world) =>
    Effect.flatMap(writers.open(world), ({ close }) => Effect.andThen(close, closeArchive(world.archive))),
  held: ({ archive }) => Effect.tap(startLinked(archive), (db) => db.write({ a: "1" })),
  released: (world) => Effect.flatMap(writers.held(world), ({ stop }) => stop)
}

/** The same archive, but `meanwhile` runs when a restore first reads the rows of a base. */
const during = (archive, meanwhile) =>
  Effect.map(Effect.cached(meanwhile), (once) => ({
    ...archive,
    read: (name) => Effect.andThen(name.endsWith(".txn") ? once : Effect.void, archive.read(name))
  }))

describe.each(Object.keys(newcomers))("the automatic restore of a %s", (kind) => {
  test.each(Object.keys(writers))("beside an archive that is %s", (state) =>
    inWorld(function* (world) {
      const { archive } = world
      yield* writers[state](world)
      yield* Effect.sleep(20_000)
      expect(yield* stateOf(archive)).toBe(state)
      const next = yield* newcomers[kind]
      if (state === "open" || (state === "held" && kind === "cluster")) {
        const objects = new Map(archive.objects)
        const refusal = yield* Effect.flip(restoreIfEmpty(next.endpoint, archive))
        expect([refusal.code, yield* next.all, archive.objects]).toEqual([inUse.code, {}, objects])
        yield* declareDead(archive, idIn(refusal))
      }
      yield* restoreIfEmpty(next.endpoint, archive)
      expect(yield* next.all).toEqual({ a: "1" })
      if (kind === "container") return
      expect(yield* stateOf(archive)).toBe("open")
      const writer = yield* startWriter(next, archive)
      yield* send(next, writer, { b: "1" })
      expect([yield* keysAt(archive), typesOf(writer)]).toEqual([{ a: "1", b: "1" }, []])
    })()
  )

  test(
    "stays refused if the old database restarts meanwhile, and gets its writes when it has closed",
    inWorld(function* (world) {
      const { archive, store } = world
      yield* writers.closed(world)
      const scope = yield* Effect.scope
      const restart = yield* Effect.cached(Effect.tap(startWriter(store, archive), ({ flush }) => flush))
      const slow = yield* during(archive, Effect.provideService(restart, Scope.Scope, scope))
      const { endpoint, all } = yield* newcomers[kind]
      for (const view of [slow, archive]) {
        expect(yield* Effect.flip(restoreIfEmpty(endpoint, view))).toMatchObject(inUse)
        expect(yield* endpoint.records.get("restore")).toContain('"isAutomatic":true')
      }
      const old = yield* restart
      yield* send(store, old, { b: "1" })
      yield* Effect.andThen(old.close, closeArchive(archive))
      yield* restoreIfEmpty(endpoint, archive)
      expect(yield* all).toEqual({ a: "1", b: "1" })
    })
  )
})

test(
  "a cluster also gets the writes of a database that has started and closed during its restore",
  inWorld(function* (world) {
    const { archive, store } = world
    yield* writers.closed(world)
    const run = Effect.flatMap(startWriter(store, archive), (writer) => send(store, writer, { b: "1" }))
    const slow = yield* during(archive, Effect.andThen(Effect.scoped(run), closeArchive(archive)))
    const next = yield* newCluster
    yield* restoreIfEmpty(next.endpoint, slow)
    expect(yield* next.all).toEqual({ a: "1", b: "1" })
  })
)

test(
  "of two clusters that restore at once, only one completes its restore",
  inWorld(function* (world) {
    const { archive } = world
    yield* writers.closed(world)
    const clusters = [yield* newCluster, yield* newCluster]
    const slow = gated(archive, (name) => name.startsWith("log/"))
    const restores = yield* Effect.forEach(clusters, ({ endpoint }) => Effect.forkChild(restoreIfEmpty(endpoint, slow)))
    yield* until("both uploads", () => slow.waiting.length === 2)
    yield* slow.latch.open
    const won = (yield* Effect.forEach(restores, Fiber.await)).map(Exit.isSuccess)
    expect(won.toSorted()).toEqual([false, true])
    const { endpoint } = clusters[won.indexOf(false)]
    expect(yield* Effect.flip(restoreIfEmpty(endpoint, archive))).toMatchObject(inUse)
    yield* abandonRestore(endpoint)
    expect(yield* hasMarks(endpoint)).toBe(false)
  })
)

test(
  "a cluster that is killed after it has taken the archive completes its restore",
  inWorld(function* (world) {
    const { archive } = world
    yield* writers.closed(world)
    const next = yield* newCluster
    const create = (name, content) => Effect.andThen(archive.create(name, content), Effect.never)
    yield* Effect.timeoutOption(restoreIfEmpty(next.endpoint, { ...archive, create }), 30_000)
    expect(yield* stateOf(archive)).toBe("open")
    yield* restoreIfEmpty(next.endpoint, archive)
    yield* send(next, yield* startWriter(next, archive), { b: "1" })
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a record that arrives after the next start closes nothing, and retention deletes it",
  inWorld(function* (world) {
    const { archive, store } = world
    yield* (yield* writers.open(world)).close
    const { last } = yield* readTimeline(archive)
    const idle = yield* startWriter(store, archive)
    yield* Effect.andThen(idle.flush, recordClose(archive, last))
    expect(yield* stateOf(archive)).toBe("open")
    yield* Effect.andThen(idle.close, closeArchive(archive))
    expect(namesIn(archive, "closed/")).toHaveLength(2)
    yield* Effect.andThen(startWriter(store, archive), Effect.sleep(1_000))
    expect(namesIn(archive, "closed/")).toEqual([])
  })
)

test(
  "idle starts cause no gap after a manual restore",
  inWorld(function* (world) {
    const { archive, store } = world
    yield* writers.closed(world)
    for (let start = 0; start < 3; start++) {
      yield* Effect.scoped(Effect.flatMap(startWriter(store, archive), ({ flush }) => flush))
    }
    const copy = yield* Effect.tap(openStore(), ({ endpoint }) => restoreAt(archive, endpoint))
    const writer = yield* startWriter(copy, archive)
    yield* send(copy, writer, { b: "1" })
    expect([yield* keysAt(archive), typesOf(writer)]).toEqual([{ a: "1", b: "1" }, []])
  })
)

test(
  "a declaration works once, and a database that wakes after it cannot write to the archive of its successor",
  inWorld(function* (world) {
    const { archive, store } = world
    const old = yield* writers.open(world)
    const next = yield* newCluster
    const refusedId = Effect.map(Effect.flip(restoreIfEmpty(next.endpoint, archive)), idIn)
    const failureOf = (id) => Effect.map(Effect.flip(declareDead(archive, id)), ({ message }) => message)
    const early = yield* refusedId
    expect(yield* failureOf("shop")).toContain("is not the id of a database")
    expect(yield* failureOf(`1${early}`)).toContain("is not the last writer")
    expect(yield* declareDead(archive, early)).toMatchObject({ wasClosed: false })
    expect(yield* declareDead(archive, early)).toMatchObject({ wasClosed: true })
    yield* send(store, old, { a: "2" })
    expect(yield* failureOf(early)).toContain("so it may be running")

    const id = yield* refusedId
    yield* Effect.andThen(declareDead(archive, id), restoreIfEmpty(next.endpoint, archive))
    yield* store.write({ late: "1" })
    expect(yield* problemOf(old)).toContain("another writer has continued")
    expect(yield* failureOf(id)).toContain("is not the last writer")
    expect([yield* stateOf(archive), yield* keysAt(viewOf(archive))]).toEqual(["open", { a: "2" }])
  })
)

describe("open", () => {
  useVirtualTime()

  const makeWorld = (secrets = {}) => {
    const files = makePrograms()
    mkdirSync(files.at("mount"))
    const to = files.at("mount", "archive")
    const events = []
    const onEvent = (event) => events.push(event)
    const onArchive = (work) => Effect.runPromise(Effect.flatMap(openLocation(to, secrets), work))
    return {
      ...{ ...files, to, events, onArchive },
      openIn: (name, more = {}) => open(files.at(name), { backup: { to, ...secrets, ...more }, onEvent }),
      state: () => onArchive(stateOf)
    }
  }
  const container = { restoreIfEmpty: true }

  test("records the close of the last open, and reopens the archive before it returns", async () => {
    await using world = makeWorld()
    const [first, second] = [await world.openIn("db"), await world.openIn("db")]
    await first.raw.put("a", "1")
    await first.close()
    expect(await world.openIn("new", container).catch((error) => error)).toMatchObject({ reason: "refused", ...inUse })
    expect(existsSync(world.at("new"))).toBe(false)
    await second.close()
    expect(await world.state()).toBe("closed")

    const both = [await world.openIn("db")]
    expect(await world.state()).toBe("open")
    both.push(await world.openIn("db"))
    await Promise.all(both.map((db) => db.close()))
    expect(await world.state()).toBe("closed")

    const [withOption, without] = [await world.openIn("db"), await open(world.at("db"), { onEvent() {} })]
    await withOption.close()
    await without.close()
    expect(await world.state()).toBe("open")
  })

  test("a directory can switch between a plain backup and restoreIfEmpty, also after a kill", async () => {
    await using world = makeWorld()
    const db = await world.openIn("killed")
    await db.raw.put("a", "0").then(db.flushBackup)
    cpSync(world.at("killed"), world.at("db"), { recursive: true })
    cpSync(world.to, `${world.to}.killed`, { recursive: true })
    await db.close()
    const to = `${world.to}.killed`
    const states = []
    for (const more of [container, {}, container]) {
      await using again = await world.openIn("db", { ...more, to })
      await again.raw.put("a", "1").then(again.close)
      states.push(await Effect.runPromise(Effect.flatMap(openLocation(to, {}), stateOf)))
    }
    expect(states).toEqual(["released", "closed", "released"])
  })

  test("a container continues an open archive from a manual restore, also after a restart", async () => {
    await using world = makeWorld()
    const lost = await world.openIn("lost")
    await lost.raw.put("a", "1").then(lost.flushBackup)
    {
      await using copy = await open(world.at("copy"))
      await copy.restore(world.to)
    }
    await (await world.openIn("copy", container)).close()
    await using next = await world.openIn("copy", container)
    await next.raw.put("b", "1")
    expect([await next.raw.getString("a"), await world.state()]).toEqual(["1", "held"])
    await expect(lost.close()).rejects.toThrow("may lack acknowledged writes")
  })

  test("a close that cannot be recorded succeeds with a warning, and the next one records it", async () => {
    await using world = makeWorld()
    const db = await world.openIn("db")
    await db.raw.put("a", "1").then(db.flushBackup)
    await pause(2_500)
    writeFileSync(`${world.to}/closed`, "")
    await db.close()
    expect(world.events.at(-1)).toMatchObject({
      type: "backup-warning",
      message: expect.stringContaining("was not recorded")
    })
    renameSync(`${world.to}/closed`, world.at("obstacle"))
    expect(await world.state()).toBe("open")
    await (await world.openIn("db")).close()
    expect(await world.state()).toBe("closed")
  })

  test("a record without the archive's key closes nothing, and a declaration replaces it", async () => {
    await using world = makeWorld({ key: "11".repeat(32) })
    await (await world.openIn("db")).close()
    const problems = async () => (await world.onArchive(verifyArchive)).problems
    expect([await world.state(), await problems()]).toEqual(["closed", []])
    const [name] = readdirSync(`${world.to}/closed`)
    writeFileSync(`${world.to}/closed/${name}`, "")
    expect(await problems()).toEqual([expect.stringContaining(name)])
    const refusal = await world.openIn("new", container).catch((error) => error)
    await world.onArchive((archive) => declareDead(archive, idIn(refusal)))
    expect([await world.state(), await problems()]).toEqual(["closed", []])
  })
})
