/**
 * A program of the previous release and one of today share a directory, with its queues, locks, backfills and backup.
 * They also compete for rows, there and on a node.
 */
import { describe, expect, test } from "bun:test"
import { cpSync, mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import * as today from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const timeoutMs = 180_000
const quiet = { onEvent: () => {} }
const patient = { ...quiet, timeoutMs }

const work = (code) => code.queue("work", { value: code.unchecked() })
const newFolder = () => mkdtempDisposableSync(join(tmpdir(), "reefkv-beside-"))
const codeOf = async (name: string) =>
  name === "today" ? today : import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))

/** The next `open` of a directory then becomes a guest, as it would in another process. */
const forgetOpenDirectories = () => globalThis[Symbol.for("reefkv/directories/2")]?.clear()

const until = async (isReached: () => unknown) => {
  while (!(await isReached())) await Bun.sleep(10)
}

/** Opens a new directory in both releases. `jobs` is today's access to the queue, and `old` that of the release. */
const both = async () => {
  const stack = new AsyncDisposableStack()
  const [released, { path }] = [await codeOf(version), stack.use(newFolder())]
  const db = stack.use(await today.open(path, quiet))
  const oldDb = stack.use(await released.open(path, quiet))
  const [jobs, old] = [db.in(work(today)), oldDb.in(work(released))]
  return { db, oldDb, jobs, old, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}

/** Returns the ids of the next jobs. */
const run = async (jobs, count: number, options = {}, handle = (): unknown => undefined) => {
  const ids: Array<string> = []
  await using _ = jobs.consume(({ id }) => ids.push(id) && handle(), options)
  await until(() => ids.length === count)
  return ids
}

/** Both programs update one row with several callers, and insert the same keys. No call may fail, or be lost. */
const compete = async (...programs) => {
  const [callers, rounds] = [3, 5]
  const tables = programs.map(({ code, db }) =>
    db.in(code.collection("rows", { key: [String], value: code.unchecked() }))
  )
  await tables[0].put("hot", { calls: [] })
  const [calls, winners] = [[], []]
  const call = async (rows, name: string, key: string) => {
    await rows.update("hot", (row) => ({ calls: [...row.calls, name] }))
    calls.push(name)
    await rows.insert(key, { name }).then(
      () => winners.push([key, name]),
      (error) => expect(error.reason).toBe("exists")
    )
  }
  const caller = async (rows, name: string, keys: number) => {
    for (let round = 0; round < rounds; round++) await call(rows, `${name} ${round}`, `${keys} ${round}`)
  }
  await Promise.all(
    tables.flatMap((rows, program) => Array.from({ length: callers }, (_, i) => caller(rows, `${program} ${i}`, i)))
  )
  expect(winners).toHaveLength(callers * rounds)
  for (const rows of tables) {
    expect((await rows.get("hot")).calls.toSorted()).toEqual(calls.toSorted())
    for (const [key, name] of winners) expect(await rows.get(key)).toEqual({ name })
  }
}

describe.skipIf(!hasCommit(commit))(`beside ${version}`, () => {
  test.each([version, "today"])(
    "clients of both releases compete for rows on a node of %s",
    async (name) => {
      using folder = newFolder()
      const [released, peers] = [await codeOf(version), freeAddresses(1)]
      await using _node = await (await codeOf(name)).open(folder.path, {
        cluster: { host: peers[0], peers },
        ...patient
      })
      await using db = await today.connect(peers, patient)
      await using oldDb = await released.connect(peers, patient)
      await compete({ code: today, db }, { code: released, db: oldDb })
    },
    timeoutMs
  )

  test.each([
    [version, "today"],
    ["today", version]
  ])(
    "an owner of %s and a guest of %s compete for rows",
    async (ownerName, guestName) => {
      using folder = newFolder()
      const [ownerCode, guestCode] = [await codeOf(ownerName), await codeOf(guestName)]
      await using owner = await ownerCode.open(folder.path, patient)
      forgetOpenDirectories()
      await using guest = await guestCode.open(folder.path, patient)
      await compete({ code: ownerCode, db: owner }, { code: guestCode, db: guest })
    },
    timeoutMs
  )

  test(
    "each release runs a group that the other's consumer has held back",
    async () => {
      await using world = await both()
      const { db, jobs, old } = world
      const [group, fail] = ["a", () => Promise.reject("no")]
      const delayed = await old.send(0, { group, delay: "5m" })
      const cancelled = await jobs.send(0, { group, delay: "5m" })
      const [first, second] = [await old.send(0, { group }), await jobs.send(0, { group })]
      advanceClock(db, "6m")
      expect(await run(jobs, 1, { keepOrder: true, retry: "10m" }, fail)).toEqual([first])
      expect(await old.cancel(cancelled)).toBe(true)
      advanceClock(db, "11m")
      expect(await run(old, 3, { groupConcurrency: 1, retry: "10m" }, fail)).toEqual([first, second, delayed])
      advanceClock(db, "21m")
      expect(await run(jobs, 3, { keepOrder: true })).toEqual([first, second, delayed])
      expect(await db.in(work(today).messages).count()).toBe(0)
    },
    timeoutMs
  )

  test.each([
    ["old", "jobs"],
    ["jobs", "old"]
  ])(
    "a message follows the running job with its id (consumer: %s, sender: %s)",
    async (consumer, sender) => {
      await using world = await both()
      const [values, gate] = [[], Promise.withResolvers<void>()]
      await world[sender].send("first", { id: "x" })
      {
        await using _ = world[consumer].consume(({ value }) => values.push(value) && gate.promise, { concurrency: 2 })
        await until(() => values.length === 1)
        await world[sender].send("second", { id: "x" })
        expect(await world.jobs.counts()).toMatchObject({ running: 1, delayed: 1 })
        gate.resolve()
        await until(() => values.length === 2)
      }
      expect([values, await world.db.in(work(today).messages).count()]).toEqual([["first", "second"], 0])
    },
    timeoutMs
  )

  test(
    "a consumer of the release wakes for a replacement, and its successor does not displace one",
    async () => {
      await using world = await both()
      const [values, gate] = [[], Promise.withResolvers<void>()]
      const replace = (value, delay) => world.jobs.send(value, { id: "x", replace: true, delay })
      await world.old.send("replaced", { id: "x", delay: "1h" })
      {
        await using _ = world.old.consume(async (job) => {
          if (values.push(job.value) === 1) await gate.promise.then(() => job.again("successor"))
        })
        expect(await replace("first", "0s")).toMatchObject({ replaced: true, running: false })
        await until(() => values.length === 1)
        expect(await replace("second", "2h")).toMatchObject({ replaced: false, running: true })
        gate.resolve()
        await until(async () => (await world.jobs.counts()).running === 0)
        advanceClock(world.db, "3h")
        await until(() => values.length === 2)
      }
      expect([values, await world.db.in(work(today).messages).count()]).toEqual([["first", "second"], 0])
    },
    timeoutMs
  )

  test(
    "the tokens of a lock grow while the releases take it in turns",
    async () => {
      await using world = await both()
      const tokens: Array<bigint> = []
      for (const deleteOnRelease of [false, true, false]) {
        for (const one of [world.oldDb, world.db])
          tokens.push(await one.lock("a", { ttl: "1m", deleteOnRelease }, ({ token }) => token))
      }
      expect(tokens.filter((token, at) => at > 0 && token <= tokens[at - 1])).toEqual([])
    },
    timeoutMs
  )

  test(
    "today's code continues a backfill at the position of the release",
    async () => {
      using folder = newFolder()
      const rows = 1_000
      const events = (code, migrations = []) =>
        code.collection("events", { key: [Number], value: code.unchecked(), index: ["n"], migrations })
      /** Writes a row before all others, and runs the backfill until the row `stopAt`. Returns the first visited row. */
      const takeTurn = async (name: string, id: number, stopAt?: number): Promise<number> => {
        const code = await codeOf(name)
        await using db = await code.open(folder.path, quiet)
        const visited = []
        const shifted = (row) => {
          if (visited.push(row.n) && row.n === stopAt) void db.close()
          return { n: row.n + rows }
        }
        const definition = events(code, [shifted])
        await db.in(definition).put(id, { n: id })
        const filling = db.indexed(definition)
        await (stopAt === undefined ? filling : expect(filling).rejects.toThrow("closed"))
        return visited[0]
      }
      {
        const released = await codeOf(version)
        await using db = await released.open(folder.path)
        await db.in(events(released)).load(Array.from({ length: rows }, (_, n) => [n, { n }]))
      }
      await takeTurn(version, -1, 400)
      const resumedAt = await takeTurn("today", -2, 800)
      expect(resumedAt).toBeGreaterThan(0)
      expect(await takeTurn("today", -3)).toBeGreaterThan(resumedAt)

      await using db = await today.open(folder.path)
      const definition = events(today, [({ n }) => ({ n: n + rows })])
      expect(await db.checkIndexes(definition)).toMatchObject({ faults: 0, rows: rows + 3 })
      expect(await db.in(definition).by("n", -2).keys()).toEqual([[-2]])
    },
    timeoutMs
  )

  test.each([
    [version, "today"],
    ["today", version]
  ])(
    "the archive has a guest's writes after its close (owner: %s, guest: %s)",
    async (owner, guest) => {
      using folder = newFolder()
      const [directory, to] = ["store", "archive"].map((name) => join(folder.path, name))
      await using _owner = await (await codeOf(owner)).open(directory, { backup: { to }, ...quiet })
      const db = await (await codeOf(guest)).open(directory, { backup: { to }, ...quiet })
      expect((await db.backupStatus()).problem).toBeUndefined()
      await db.add(["visits"], 7n)
      await db.close()
      await using copy = await today.open()
      await copy.restore(to)
      expect(await copy.add(["visits"], 1n)).toBe(8n)
    },
    timeoutMs
  )

  test(
    "a guest of the release takes its directory over, and only the last process upgrades it",
    async () => {
      using folder = newFolder()
      const [released, events] = [await codeOf(version), []]
      const openAlone = (code) => {
        forgetOpenDirectories()
        return code.open(folder.path, { timeoutMs, onEvent: ({ type }) => events.push(type) })
      }
      const [owner, db] = [await openAlone(released), await openAlone(today)]
      await using _ = db
      const guest = await openAlone(released)
      await owner.close()
      expect([await db.add(["visits"], 1n), await guest.add(["visits"], 1n), events]).toEqual([1n, 2n, []])
      await guest.close()
      expect(await db.add(["visits"], 1n)).toBe(3n)
      expect(new Set(events)).toEqual(new Set(["upgrade-progress"]))
    },
    timeoutMs
  )

  test(
    "an owner does not yield to a guest of the release with the option backup, which could not open the files",
    async () => {
      using folder = newFolder()
      const [directory, to] = ["store", "archive"].map((name) => join(folder.path, name))
      await using owner = await today.open(directory, patient)
      forgetOpenDirectories()
      const guest = await (await codeOf(version)).open(directory, { backup: { to }, ...patient })
      for (let visits = 1n; visits <= 20n; visits++) {
        await guest.backupStatus()
        expect([await guest.add(["visits"], 1n), owner.raw.embedded.isOwner()]).toEqual([visits, true])
      }
      await expect(guest.close()).rejects.toThrow("has opened it without the option backup")
    },
    timeoutMs
  )

  test(
    "a directory that has served behind its archive in the release keeps serving, and one that has not is refused",
    async () => {
      using folder = newFolder()
      const at = (name: string) => join(folder.path, name)
      const released = await codeOf(version)
      const visit = async (code, name: string, more = { backup: { to: at("archive") } }) => {
        await using db = await code.open(at(name), { ...more, ...quiet })
        await db.add(["visits"], 1n)
      }
      await visit(released, "original")
      for (const name of ["served", "unused"]) cpSync(at("original"), at(name), { recursive: true })
      await visit(released, "original")
      await visit(released, "seeded", {})
      for (const name of ["served", "seeded"])
        for (const code of [released, today, today])
          await expect(visit(code, name)).rejects.toThrow("may lack acknowledged writes")
      await expect(visit(today, "unused")).rejects.toMatchObject({ code: "behind-archive" })
      await visit(today, "original")
    },
    timeoutMs
  )
})
