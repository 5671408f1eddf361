/** Release 0.9 keeps references stored, and does not enforce them. */
import { beforeAll, describe, expect, test } from "bun:test"
import { mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, type Database, open, unchecked } from "../../src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const release = "7d13fa79"
const plain = { key: [Number], value: unchecked<Record<string, unknown>>() }
const customers = collection("customers", plain)
const invoices = collection("invoices", {
  ...plain,
  index: ["customer"],
  references: [{ on: "customer", to: customers }]
})
/** A write with it cannot store a reference again that 0.9 has lost. */
const bareInvoices = collection("invoices", plain)

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => "done",
    (error) => error.reason ?? error
  )

const fill = async (db: Database): Promise<void> => {
  await db.in(customers).putMany([1, 2, 3, 4].map((id) => [id, { name: `c${id}` }]))
  await db.in(invoices).putMany([1, 2, 3].map((id) => [id, { customer: id, total: id }]))
}

const expectEnforced = async (db: Database): Promise<void> => {
  expect(await outcomeOf(db.in(customers).delete(1))).toBe("has-children")
  expect(await outcomeOf(db.in(bareInvoices).put(99, { customer: 99 }))).toBe("missing-parent")
}

describe.skipIf(!hasCommit(release))(`a program of ${release}`, () => {
  let released: Record<string, (...args: Array<unknown>) => never>
  beforeAll(async () => {
    const packages = join(await checkoutOf(release), "packages")
    const files = ["reefkv/src/index.ts", "database/src/database/Database.ts"]
    released = Object.assign({}, ...(await Promise.all(files.map((file) => import(join(packages, file))))))
  }, 120_000)
  const define = (name: string, options = {}) => released.collection(name, { ...plain, ...options })
  const startOld = ({ clock, store }: VirtualStore): Database =>
    released.makeDatabase({ ...store, close: async () => {} }, { leaseMs: 100, onEvent: () => {}, clock })

  test("keeps the references while it changes both shapes, and its children count", async () => {
    await using world = await virtualStore()
    await using old = startOld(world)
    const db = world.process()
    await fill(db)
    const migrations = [{ up: (row) => row, down: (row) => row, keeps: ["customer", "total", "name"] }]
    const wider = [
      define("customers", { unique: ["name"], migrations }),
      define("invoices", { index: ["customer", "total"], migrations })
    ]
    for (const definition of wider) {
      await old.indexed(definition)
      expect(await old.checkIndexes(definition)).toMatchObject({ faults: 0 })
    }
    await old.dropIndex(define("customers", { migrations }), "name")
    await old.in(define("invoices")).put(4, { customer: 4 })
    await old.in(define("invoices")).delete(2)
    for (const one of [db, world.process()]) await expectEnforced(one)
    expect(await outcomeOf(db.in(customers).delete(4))).toBe("has-children")
    expect(await db.in(customers).delete(2)).toBe(true)
    expect(await db.checkReferences(invoices)).toEqual({ rows: 3, missing: 0, orphans: [] })
  })

  test("drops the index of a reference, and no parent can be deleted until it is filled again", async () => {
    await using world = await virtualStore()
    await using old = startOld(world)
    const db = world.process()
    await fill(db)
    await old.dropIndex(define("invoices"), "customer")
    for (const id of [1, 4]) expect(await outcomeOf(db.in(customers).delete(id))).toBe("refused")
    await db.indexed(invoices)
    await expectEnforced(db)
    expect(await db.in(customers).delete(4)).toBe(true)
  })

  test("leaves orphans after a rollback, and checkReferences lists exactly those after the next upgrade", async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-references-"))
    {
      await using db = await open(folder.path)
      await fill(db)
    }
    {
      await using old = await released.open(folder.path)
      const children = old.in(define("invoices", { index: ["customer"] }))
      expect(await children.by("customer", 2).values()).toEqual([{ customer: 2, total: 2 }])
      await old.in(define("customers")).delete(2)
      await children.patch(3, { customer: 30 })
      await children.putMany([
        [4, { customer: 4 }],
        [5, { customer: 50 }],
        [6, { customer: null }]
      ])
    }
    await using db = await open(folder.path)
    await expectEnforced(db)
    const orphan = (id: number, customer: number) => ({ key: [id], parent: "customers", parentKey: [customer] })
    expect(await db.checkReferences(invoices)).toMatchObject({
      rows: 6,
      missing: 3,
      orphans: [orphan(2, 2), orphan(3, 30), orphan(5, 50)]
    })
    await db.in(customers).put(2, {})
    await db.in(invoices).patch(3, { customer: 3 })
    await db.in(invoices).delete(5)
    expect(await db.checkReferences(invoices)).toEqual({ rows: 5, missing: 0, orphans: [] })
  }, 120_000)
})
