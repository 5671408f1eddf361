/** Backups of a directory whose disk has lost writes: one page of data.db, or everything since an older copy of the store. */
import { expect, test } from "bun:test"
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openByteStore } from "@reefkv/embedded"
import { loseWrite } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"

const orders = collection("orders", { key: [Number], value: unchecked<string>() })
const timeoutMs = 60_000
const damaged = { code: "damaged" }
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => "no failure",
    (error) => error
  )

const makeWorld = (options: { durable?: true; restoreIfEmpty?: true } = {}) => {
  const root = mkdtempSync(join(tmpdir(), "reefkv-test-"))
  const [directory, to, saved] = [join(root, "app.db"), join(root, "archive"), join(root, "saved")]
  const store = join(directory, "store")
  const file = join(store, "data.db")
  const events: Array<string> = []
  const onEvent = ({ type }: { type: string }) => void events.push(type)
  const start = (hasBackup = true) => open(directory, { onEvent, ...(hasBackup && { backup: { to, ...options } }) })
  const session = async (work: (db: Awaited<ReturnType<typeof start>>) => Promise<unknown>, hasBackup = true) => {
    const db = await start(hasBackup)
    // `close` rejects if the damage has stopped the backup.
    const close = () => db.close().catch((error) => expect(error).toMatchObject(damaged))
    await using _ = { [Symbol.asyncDispose]: close }
    if (!hasBackup) {
      // Release 0.13 lets a program without the option `backup` write to a durable directory.
      await using shared = await openByteStore({ directory })
      shared.embedded.gate.isInHandovers = false
    }
    await work(db)
  }
  const objects = () => readdirSync(to, { recursive: true, encoding: "utf8" }).sort()
  const copy = (from: string, target: string) => {
    rmSync(target, { recursive: true, force: true })
    cpSync(from, target, { recursive: true })
  }
  return {
    root,
    events,
    session,
    fill: (hasBackup = true) =>
      session((db) => db.in(orders).putMany(Array.from({ length: 600 }, (_, id) => [[id], `open-${id}-`])), hasBackup),
    /** Writes order 301, and gives its leaf the earlier content. The other orders of the tests are in other leaves. */
    loseOneWrite: async (hasBackup = true) => {
      const before = readFileSync(file)
      await session((db) => db.in(orders).put([301], "paid-301-"), hasBackup)
      writeFileSync(file, loseWrite(readFileSync(file), before, "paid-301-"))
    },
    /** Copies the folder of the store without that of the scheduler. */
    saveStore: (name = saved) => copy(store, name),
    putStoreBack: (name = saved) => copy(name, store),
    objects,
    /** One for each complete base or raw copy. */
    manifests: () => objects().filter((name) => name.endsWith("manifest.json")),
    restored: async (...ids: ReadonlyArray<number>) => {
      await using db = await open()
      await db.restore(to)
      return await Promise.all(ids.map((id) => db.in(orders).get(id)))
    },
    [Symbol.dispose]: () => rmSync(root, { recursive: true, force: true })
  }
}

test(
  "a manual backup refuses a lost write, and so do a first base and the durable write that needs it",
  async () => {
    using world = makeWorld({ durable: true })
    await world.fill(false)
    await world.loseOneWrite(false)
    await world.session(async (db) => {
      expect(await failureOf(db.backup(join(world.root, "manual")))).toMatchObject(damaged)
      expect(world.events).toContain("damaged")
    }, false)
    await world.session(async (db) => {
      expect(await failureOf(db.in(orders).put([1], "new"))).toMatchObject(damaged)
      expect(await failureOf(db.flushBackup())).toMatchObject(damaged)
    })
    expect(world.manifests()).toEqual([])
  },
  timeoutMs
)

test.each(sampleOf([[{}], [{ durable: true }]] as const, (_, at) => at === 0))(
  "after a restart the new commits of a damaged database and its raw writes reach the log: %j",
  async (options) => {
    using world = makeWorld(options)
    await world.fill()
    await world.loseOneWrite()
    const bases = world.manifests()
    for (const id of [10, 590]) {
      await world.session(async (db) => {
        await db.in(orders).put([id], "new".repeat(200))
        await db.flushBackup()
      })
    }
    expect(world.events).toContain("damaged")
    if (!("durable" in options)) {
      await world.session((db) => db.raw.put("raw", "key"))
      await using copy = await open()
      await copy.restore(join(world.root, "archive"))
      expect(await copy.raw.getString("raw")).toBe("key")
    }
    expect(world.manifests()).toEqual(bases)
    expect(await world.restored(10, 301, 590)).toEqual(["new".repeat(200), "paid-301-", "new".repeat(200)])
  },
  timeoutMs
)

test.each(sampleOf([[{}], [{ durable: true }]] as const, (_, at) => at === 1))(
  "a writer does not catch up from damaged rows: %j",
  async (options) => {
    using world = makeWorld(options)
    await world.fill()
    await world.loseOneWrite(false)
    await world.session(async (db) => {
      const write = failureOf(db.in(orders).put([1], "new"))
      if ("durable" in options) expect(await write).toMatchObject(damaged)
      else expect(await write).toBe("no failure")
      expect(await failureOf(db.flushBackup())).toMatchObject(damaged)
    })
    // With order 1 and without the payment, the archive would have a state that the database never had.
    expect(await world.restored(1, 301)).toEqual(["open-1-", "open-301-"])
  },
  timeoutMs
)

test.each(sampleOf([[{ restoreIfEmpty: true }], [{ durable: true }]] as const, (_, at) => at === 0))(
  "an older copy of the store does not continue the archive, and the right one does: %j",
  async (options) => {
    using world = makeWorld(options)
    await world.fill()
    world.saveStore()
    await world.session((db) => db.in(orders).put([301], "paid-301-"))
    const right = join(world.root, "right")
    world.saveStore(right)
    world.putStoreBack()
    const objects = world.objects()
    await world.session(async (db) => {
      expect(await failureOf(db.flushBackup())).toMatchObject(damaged)
      expect(await failureOf(db.in(orders).put([1], "new"))).toMatchObject(damaged)
    })
    expect(world.events.filter((type) => type === "damaged")).toHaveLength(1)
    expect(world.objects()).toEqual(objects)

    world.putStoreBack(right)
    await world.session((db) => db.in(orders).put([1], "new"))
    expect(await world.restored(1, 301)).toEqual(["new", "paid-301-"])
  },
  timeoutMs
)

test(
  "a damaged database that another one has replaced neither takes the archive back nor saves its rows",
  async () => {
    using world = makeWorld({ restoreIfEmpty: true })
    await world.fill()
    await world.loseOneWrite()
    const backup = { to: join(world.root, "archive"), restoreIfEmpty: true }
    const successor = await open(join(world.root, "next.db"), { backup, onEvent: () => {} })
    await successor.in(orders).put([2], "next")
    await successor.close()
    const objects = world.objects()
    await world.session(async (db) => {
      expect(await failureOf(db.in(orders).put([1], "new"))).toMatchObject(damaged)
      expect(await failureOf(db.flushBackup())).toMatchObject(damaged)
    })
    expect(world.objects()).toEqual(objects)
  },
  timeoutMs
)
