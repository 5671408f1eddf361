/** Programs and tools of earlier releases meet an index that ignores the case of only some fields. */
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test"
import { existsSync, mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { tuplesWith } from "@reefkv/format"
import { allIndexesOf, packKey, rowsOf } from "@reefkv/format/internal"
import { z } from "zod"
import { readShape } from "../../../database/src/collections/shapes/storedShape.ts"
import { collection, type Database, open, unchecked } from "../../src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const advice = "reefkv_must_be_upgraded"
const define = (options: object = {}, make = collection) =>
  make("users", { key: [Number], value: unchecked(), ...options })
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const on = ["tenant", "name"]
const tagged = ["tenant", "tags[]"]
const folding = {
  unique: [{ on, ignoreCaseIn: ["name"] }],
  index: [{ on: tagged, ignoreCaseIn: ["tags[]"], nulls: true }]
}
const rows = [
  [[1], { tenant: "A", name: "Ada", age: 1, tags: ["X"] }],
  [[2], { tenant: "a", name: "Bob", age: 2, tags: [] }]
]
const bytesOf = (db: Database, prefix = packKey(["users"])) => db.raw.snapshot().scan(tuplesWith(prefix)).toArray()

const sourceFiles = [
  "reefkv/src/Database.ts",
  "reefkv/src/collections/Collection.ts",
  "reefkv/src/database/Database.ts",
  "reefkv/src/collections/definitions/Collection.ts",
  "database/src/database/Database.ts",
  "database/src/collections/definitions/Collection.ts"
]

for (const [version, commit] of [
  ["0.2", "646aee5a"],
  ["0.3", "4f46eaab"],
  ["0.4", "8d504068"],
  ["0.5", "8e2259ae"],
  ["0.6", "384ad4f6"],
  ["0.7", "ba76eb20"],
  ["0.8", "906a403c"],
  ["0.9", "7d13fa79"],
  ["0.10", "fcf6233d"],
  ["0.11", "8ea99af8"],
  ["0.12", "644d2310"]
]) {
  const minor = Number(version.slice(2))
  if (minor > 12) continue
  describe.skipIf(!hasCommit(commit))(`a program of ${version}`, () => {
    let released: Record<string, (...args: Array<unknown>) => never>
    let world: VirtualStore
    let db: Database
    let old: Database
    let events: Array<{ error?: unknown }>
    beforeAll(async () => {
      const packages = join(await checkoutOf(commit), "packages")
      const files = sourceFiles.map((file) => join(packages, file)).filter(existsSync)
      released = Object.assign({}, ...(await Promise.all(files.map((file) => import(file)))))
    }, 120_000)
    const start = () =>
      released.makeDatabase(
        { ...world.store, close: async () => {} },
        { leaseMs: 100, onEvent: (event) => events.push(event), clock: world.clock }
      )
    /** Release 0.2 keeps a shape by the real clock, so only a new start makes it read the shape again. */
    const outlastLease = async () => {
      await world.clock.pause(200)
      if (minor > 2) return
      await old.close()
      old = start()
    }
    beforeEach(async () => {
      world = await virtualStore()
      events = []
      db = world.process()
      old = start()
    })
    afterEach(async () => {
      await old.close()
      await world.close()
    })
    const oldDefinition = (options = {}) => define(options, released.collection)
    const expectRefused = async (table) => {
      const before = await bytesOf(db)
      const refusal = minor === 2 ? TypeError : advice
      await expect(table.put([9], { tenant: "A", name: "ADA" })).rejects.toThrow(refusal)
      await expect(table.update([1], (row) => ({ ...row, name: "Eve" }))).rejects.toThrow(refusal)
      await expect(table.delete(1)).rejects.toThrow(refusal)
      expect(await bytesOf(db)).toEqual(before)
    }
    const expectIntact = async (entries: number, options: object = folding) => {
      expect(await db.checkIndexes(define(options))).toMatchObject({ rows: 2, entries, faults: 0 })
      const users = db.in(define(options))
      expect([await ids(users.by(on, ["A", "ADA"])), await ids(users.by(on, ["a", "ADA"]))]).toEqual([[1], []])
    }

    test("is refused while it runs, still reads, and writes again after the indexes are dropped", async () => {
      const plain = { index: ["age"] }
      const table = old.in(oldDefinition(plain))
      for (const [key, row] of rows) await table.put(key, row)
      await db.indexed(define(folding))
      await expectRefused(table)
      for (const reader of [table, old.in(oldDefinition(plain))]) {
        expect([await ids(reader.list()), await ids(reader.by("age", 2))]).toEqual([[1, 2], [2]])
      }
      await expectIntact(6)
      await db.dropIndex(define(plain), tagged)
      await outlastLease()
      await expectRefused(old.in(oldDefinition(plain)))
      await db.dropIndex(define(plain), on)
      await outlastLease()
      await old.in(oldDefinition(plain)).put([3], { tenant: "A", name: "ADA", age: 2 })
      expect(await ids(old.in(oldDefinition(plain)).by("age", 2))).toEqual([2, 3])
      expect(await db.checkIndexes(define(plain))).toMatchObject({ entries: 3, faults: 0 })
    })

    test("adds an index of its own, and neither fills nor forgets the others", async () => {
      await db.in(define()).putMany(rows)
      // This program adds the indexes, and ends before it has filled them.
      const first = world.process({ leaseMs: 3_600_000 })
      await first.in(define(folding)).put(...rows[1])
      await first.close()
      const { adding } = await readShape(db.raw.snapshot(), "users")
      await old.indexed(oldDefinition({ index: ["age"] }))
      expect(await readShape(db.raw.snapshot(), "users")).toMatchObject({ adding, unique: [], index: ["age"] })
      expect(adding).toHaveLength(2)
      await expectRefused(old.in(oldDefinition()))
      await db.indexed(define(folding))
      await expectIntact(6)
    })

    if (minor < 5) return

    test("neither repairs nor drops the indexes", async () => {
      await db.in(define(folding)).putMany(rows)
      const before = await bytesOf(db)
      await expect(old.checkIndexes(oldDefinition(), { repair: true })).rejects.toThrow(advice)
      await expect(old.dropIndex(oldDefinition(), on)).rejects.toThrow(advice)
      expect(await bytesOf(db)).toEqual(before)
    })

    test("searches its index that folds all fields, also beside a literal name and a dropped index", async () => {
      const value = z.looseObject({ "a.b": z.number().optional() })
      const all = { value, unique: [{ on, ignoreCase: true }], index: ["a.b"] }
      await db.in(define({ ...all, index: ["a.b", "age"] })).putMany(rows)
      await db.dropIndex(define(all), "age")
      await db.indexed(define(folding))
      const table = old.in(oldDefinition(all))
      expect(await table.getBy(on, ["a", "ADA"])).toEqual(rows[0])
      expect(await table.listBy(on, { prefix: ["A"] }).count()).toBe(2)
      await expectRefused(table)
    })

    test("leaves expired rows to a program that can delete their entries", async () => {
      await db.in(define(folding)).putMany(rows)
      await db.in(define(folding)).put([3], { tenant: "A", name: "Cy" }, { ttl: "1s" })
      await db.close()
      await old.in(released.collection("other", { key: [Number], value: unchecked() })).put([1], {}, { ttl: "2s" })
      await world.clock.pause(100_000)
      expect(events.map(({ error }) => `${error}`).join()).toContain(advice)
      expect(await ids(old.in(oldDefinition()).list())).toEqual([1, 2])
      db = world.process()
      expect(await bytesOf(db, allIndexesOf("users"))).toHaveLength(6)
      if (minor === 12) expect(await bytesOf(db, rowsOf("other"))).toEqual([])
      await db.in(define(folding)).put(...rows[0])
      await world.clock.pause(100_000)
      await expectIntact(4)
    })

    if (minor < 12) return

    test("stores the same bytes for true as today's release does for a list of all fields", async () => {
      const optionsWith = (folding) => ({
        unique: [{ on, ...folding }],
        index: ["tags[]", { on: "age", nulls: true }]
      })
      await old.in(oldDefinition(optionsWith({ ignoreCase: true }))).putMany(rows)
      const before = await bytesOf(db)
      await world.store.transaction(async (txn) => {
        for (const [key] of before) txn.delete(key)
      })
      await db.in(define(optionsWith({ ignoreCaseIn: on.toReversed() }))).putMany(rows)
      expect(await bytesOf(db)).toEqual(before)
    })

    test("records a migration without down, but leaves its rows to today's release", async () => {
      const migrations = [(row) => ({ ...row, name: `${row.name}!` })]
      await db.in(define(folding)).putMany(rows)
      await expect(old.indexed(oldDefinition({ migrations, index: ["name"] }))).rejects.toThrow(advice)
      const newer = define({ ...folding, migrations })
      expect(await ids(db.in(newer).by(on, ["A", "ADA!"]))).toEqual([1])
      await db.indexed(newer)
      expect(await ids(db.in(newer).by(on, ["A", "ADA!"]))).toEqual([1])
      expect(await db.checkIndexes(newer)).toMatchObject({ faults: 0 })
    })

    test("is refused in every other way to write", async () => {
      await db.in(define(folding)).putMany(rows)
      const other = released.collection("other", { key: [Number], value: unchecked() })
      const row = { tenant: "A", name: "ADA" }
      await old.in(other).put([7], row)
      const table = old.in(oldDefinition())
      const before = await bytesOf(db)
      for (const write of [
        () => table.insert([7], row),
        () => table.insertMany([[[7], row]]),
        () => table.putMany([[[7], row]]),
        () => table.load([[[7], row]]),
        () => table.copyFrom(old.snapshot().in(other)),
        () => table.patch([2], row),
        () => table.expire([1], "1s"),
        () => table.deleteMany([[1]]),
        () => table.list().delete(),
        () => old.transaction((tx) => tx.in(oldDefinition()).put([7], row))
      ]) {
        await expect(write()).rejects.toThrow(advice)
      }
      expect(await bytesOf(db)).toEqual(before)
    })

    test("does not commit a transaction that it began before the index was added", async () => {
      await db.in(define()).putMany(rows)
      let indexing: Promise<void> | undefined
      const late = old.transaction(async (tx) => {
        await tx.in(oldDefinition()).put([7], { tenant: "A", name: "ADA" })
        indexing ??= db.indexed(define(folding))
        await indexing
      })
      await expect(late).rejects.toThrow(advice)
      await expectIntact(4)
    })

    test("rewrites no row for a migration or a default", async () => {
      const keeps = ["tenant", "name", "tags"]
      const up = ({ age, ...row }) => ({ ...row, years: age })
      const migrations = [{ up, down: ({ years, ...row }) => ({ ...row, age: years }), keeps }]
      await db.in(define(folding)).putMany(rows)
      await expect(old.upgrade(oldDefinition({ migrations, index: ["years"] }))).rejects.toThrow(advice)
      await db.upgrade(define({ ...folding, migrations }))
      await expect(old.downgrade(oldDefinition({ migrations }), { migrations: 0 })).rejects.toThrow(advice)
      const value = z.looseObject({ state: z.string().default("open") })
      await expect(old.indexed(oldDefinition({ migrations, value, index: ["state"] }))).rejects.toThrow(advice)
      await expectIntact(4, { ...folding, migrations })
    })

    test("does not continue an interrupted drop", async () => {
      await db.in(define(folding)).putMany(rows)
      const first = world.process({ leaseMs: 3_600_000 })
      const dropping = first.dropIndex(define(), tagged).catch(() => "closed")
      await world.clock.pause(1_000)
      await first.close()
      expect(await dropping).toBe("closed")
      await expect(old.indexed(oldDefinition({ index: ["age"] }))).rejects.toThrow(advice)
      await db.indexed(define(folding))
      await expectIntact(4)
    })

    test("changes the schema after the drop of an index on a field with a default", async () => {
      const value = z.looseObject({ name: z.string().default("") })
      await db.in(define({ value, unique: folding.unique })).putMany(rows)
      await db.dropIndex(define(), on)
      const wider = value.extend({ state: z.string().default("open") })
      await old.indexed(oldDefinition({ value: wider, unique: ["age"], index: ["state"] }))
      const plain = oldDefinition({ value: wider, index: ["age", "state"] })
      expect(await old.dropIndex(plain, "age")).toBe(true)
      expect(await old.checkIndexes(plain, { repair: true })).toMatchObject({ entries: 4, faults: 0 })
    })

    test("deletes a parent only if it can use an index of the reference", async () => {
      const [tenants, oldTenants] = [collection, released.collection].map((make) =>
        make("tenants", { key: [String], value: unchecked() })
      )
      const references = [{ on: "tenant", to: tenants }]
      await db.in(tenants).putMany(["A", "a", "b"].map((id) => [[id], {}]))
      await db.in(define({ ...folding, references })).putMany(rows)
      await expect(old.in(oldTenants).delete("A")).rejects.toThrow("no ready index")
      await db.indexed(define({ index: ["tenant"], references }))
      await expect(old.in(oldTenants).delete("A")).rejects.toMatchObject({ reason: "has-children" })
      expect(await old.in(oldTenants).delete("b")).toBe(true)
    })
  })
}

const previous = "644d2310"

test.skipIf(!hasCommit(previous))(
  "ctl of 0.12 reads and exports the collection, and does not change it",
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-folded-"))
    const ctlOf =
      (root: string) =>
      async (data: string, ...args: Array<string>) => {
        const main = join(root, "apps/ctl/src/main.ts")
        const { exitCode, stderr, stdout } = await Bun.$`${process.execPath} ${main} --data ${data} ${args}`
          .cwd(folder.path)
          .quiet()
          .nothrow()
        return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` }
      }
    const [oldCtl, ctl] = [ctlOf(await checkoutOf(previous)), ctlOf(join(import.meta.dir, "../../../.."))]
    const inDatabase = async (data: string, use: (db: Database) => Promise<unknown>) => {
      await using db = await open(join(folder.path, data))
      return await use(db)
    }
    const refused = { exitCode: 1, stderr: expect.stringContaining(advice) }
    const entriesIn = (db: Database) => bytesOf(db, allIndexesOf("users"))
    await inDatabase("source", (db) => db.in(define(folding)).putMany(rows))
    const entries = await inDatabase("source", entriesIn)

    expect(await oldCtl("source", "check-indexes", "users", "--repair")).toMatchObject(refused)
    expect((await oldCtl("source", "sql", "select name from users where tenant = 'a'")).stdout).toContain("Bob")
    expect((await oldCtl("source", "rows", "users", "--index", "tenant,name")).stderr).toContain("has no index")
    expect(await inDatabase("source", entriesIn)).toEqual(entries)

    for (const [data, exporter] of Object.entries({ oldExport: oldCtl, newExport: ctl })) {
      const file = `${data}.jsonl`
      await Bun.write(join(folder.path, file), (await exporter("source", "export", "--collection", "users")).stdout)
      await inDatabase(data, async () => {})
      if (exporter === ctl) expect(await oldCtl(data, "import", file, "--collection", "users")).toMatchObject(refused)
      expect(await ctl(data, "import", file, "--collection", "users")).toMatchObject({ exitCode: 0 })
      expect(await inDatabase(data, entriesIn)).toEqual(entries)
    }
  },
  120_000
)
