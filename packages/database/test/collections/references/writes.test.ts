/** What each kind of write does with references. */

import { afterEach, beforeEach, expect, test } from "bun:test"
import { Effect, Schema } from "effect"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { packKey } from "../../../src/format/key.ts"
import { rowKeyOf } from "../../../src/format/layout.ts"
import { define, errorOf, nodes, outcome, plainUsers, teams, users, usersWith } from "./teams.ts"

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(teams).putMany([1, 2, 3].map((id) => [id, {}]))
})
afterEach(() => world.close())

const serialUsers = usersWith({ keyFields: ["id"], generate: "serial" })

test("each write of one row is checked at the call, and a transaction can go on", async () => {
  await db.in(users).put(1, { id: 1, team: 1 })
  const refuseAll = async (from) => {
    const table = from.in(serialUsers)
    for (const write of [
      () => table.put(2, { id: 2, team: 9 }),
      () => table.insert(2, { id: 2, team: 9 }),
      () => table.create({ team: 9 }),
      () => table.update(1, (user) => ({ ...user, team: 9 })),
      () => table.patch(1, { team: "1" }),
      () => table.upsert(2, () => ({ id: 2, team: 9 })),
      () => from.in(plainUsers).put(2, { team: new Date(1) }),
      () => from.in(usersWith({ onWrite: () => ({ team: 9 }) })).put(2, { team: 1 })
    ])
      expect(await outcome(write())).toBe("missing-parent")
    expect(await outcome(table.insert(1, { id: 1, team: 9 }))).toBe("exists")
    expect(await outcome(from.in(teams).delete(1))).toBe("has-children")
    await table.putMany([
      [3, { id: 3, team: null }],
      [4, { id: 4 }]
    ])
  }
  await db.transaction(refuseAll)
  await refuseAll(db)
  expect(await db.checkReferences(users)).toEqual({ rows: 3, missing: 0, orphans: [] })
  expect((await db.checkIndexes(users)).faults).toBe(0)
})

test("an error names both collections, the fields and the keys", async () => {
  const plans = define("plans", { key: [Number, String] })
  const on = ["team", "lines[].plan"]
  const bills = define("bills", { unique: [on], references: [{ on, to: plans }] })
  await db.in(plans).putMany(["a", "a\0"].map((plan) => [[1, plan], {}]))
  const field = JSON.stringify(on)
  expect(await errorOf(db.in(bills).put(7, { team: 1, lines: [{ plan: "a" }, { plan: "b" }] }))).toMatchObject({
    collection: "bills",
    key: [7],
    field,
    message: 'bills[7]: ["team", "lines[].plan"] refers to plans[1, "b"], which does not exist'
  })
  await db.in(bills).put(7, { team: 1, lines: [{}, { plan: "a" }] })
  expect(await errorOf(db.in(plans).delete(1, "a"))).toMatchObject({
    collection: "plans",
    key: [1, "a"],
    field,
    message: 'plans[1, "a"]: bills[7] refers to it by ["team", "lines[].plan"]'
  })
  await db.in(bills).patch(7, { lines: [{ plan: "a\0" }] })
  expect(await db.in(plans).delete(1, "a")).toBe(true)
})

test("a reference in the key needs no index", async () => {
  const options = { key: [Number, Number], keyFields: ["team", "id"], references: [{ on: "team", to: teams }] }
  const seats = db.in(define("seats", options))
  await seats.create({ team: 1, id: 2 })
  expect(await outcome(seats.put([9, 1], { team: 9, id: 1 }))).toBe("missing-parent")
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
  expect(await db.in(teams).delete(2)).toBe(true)
})

test("a raw transaction is not checked, and neither is an unchanged reference", async () => {
  await db.in(users).putMany([[1, { team: 1 }]], { ttl: "1h" })
  await db.in(users).put(2, { team: 1 })
  await db.raw.transaction((txn) => txn.delete(rowKeyOf("teams", packKey([1]))))
  expect(await db.in(users).list().patch({ age: 3 })).toBe(2)
  expect(await outcome(db.in(users).put(2, { team: 1 }))).toBe("ok")
  expect(await outcome(db.in(users).expire(1, "2h"))).toBe("missing-parent")
})

test("a call with many rows is checked by its net change", async () => {
  const run = async (from) => {
    const table = from.in(nodes)
    await table.insertMany([
      [1, { up: 2 }],
      [2, { up: 1 }]
    ])
    await table.putMany([
      [3, { up: 9 }],
      [3, { up: 3 }]
    ])
    expect(
      await outcome(
        table.putMany([
          [4, {}],
          [5, { up: 9 }],
          [5, { up: 9 }]
        ])
      )
    ).toBe("missing-parent")
    expect(await outcome(table.deleteMany([3, 1]))).toBe("has-children")
    expect(await table.deleteMany([1, 2, 4])).toBe(2)
    expect(await table.delete(3)).toBe(true)
  }
  await run(db)
  await db.transaction(run)
})

test("createMany and load give the position of the first bad row", async () => {
  const values = [1, 2, 9, 1, 8, 9, 1].map((team) => ({ team }))
  const expected = { reason: "missing-parent", position: 2, field: "team" }
  expect(await errorOf(db.in(serialUsers).createMany(values))).toMatchObject(expected)
  expect(await db.in(users).count()).toBe(0)
  expect(await errorOf(db.in(users).load(values.entries()))).toMatchObject(expected)
  expect(await db.in(users).count()).toBe(2)
})

test("clear of a parent deletes all rows or none, and a list deletes page by page", async () => {
  await db.in(teams).putMany(Array.from({ length: 600 }, (_, id) => [id, {}]))
  await db.in(users).put(1, { team: 599 })
  expect(await outcome(db.in(teams).clear())).toBe("has-children")
  expect(await db.transaction((tx) => outcome(tx.in(teams).list().delete()))).toBe("has-children")
  expect(await db.in(teams).count()).toBe(600)
  const { reason, rowsChanged } = await errorOf(db.in(teams).list().delete())
  expect(reason).toBe("has-children")
  await db.in(users).clear()
  expect(await db.in(teams).clear()).toBe(600 - rowsChanged)
})

test("copyFrom and the patch of a list are checked", async () => {
  const source = define("source")
  await db.in(source).putMany([1, 9].map((team) => [team, { team }]))
  await db.in(users).put(5, { team: 2 })
  const run = async (from) => {
    expect(await outcome(from.in(users).copyFrom(from.in(source)))).toBe("missing-parent")
    expect(await outcome(from.in(users).list().patch({ team: 9 }))).toBe("missing-parent")
  }
  await db.transaction(run)
  expect(await db.in(users).list().values()).toEqual([{ team: 2 }])
  await run(db)
})

test("with groupCommit each update keeps its order and its own error", async () => {
  const table = db.in(usersWith({ groupCommit: true }))
  await table.put(1, { team: 1, seen: [] })
  const moves = [2, 9, 3, 8, 1].map((team) => table.update(1, ({ seen }) => ({ team, seen: [...seen, team] })))
  expect(await Promise.all(moves.map(outcome))).toEqual(["ok", "missing-parent", "ok", "missing-parent", "ok"])
  expect(await table.get(1)).toEqual({ team: 1, seen: [2, 3, 1] })
})

test("a transaction orders a parent and its child without await", async () => {
  await db.transaction((tx) => Promise.all([tx.in(teams).put(9, {}), tx.in(users).put(1, { team: 9 })]))
  const deleting = db.transaction((tx) => Promise.all([tx.in(users).delete(1), tx.in(teams).delete(9)]))
  expect(await deleting).toEqual([true, true])
})

test("a parent gets no TTL, and a row that has one gains no children", async () => {
  await db.in(teams).expire(3, "1h")
  await db.in(plainUsers).put(3, { team: 3 })
  expect((await errorOf(db.in(users).put(1, { team: 3 }))).message).toEndWith("teams[3], which has a ttl")
  const [table, ttl] = [db.in(teams), "1h"]
  for (const write of [
    () => table.expire(1, ttl),
    () => table.put(1, {}, { ttl }),
    () => table.insertMany([[9, {}]], { ttl })
  ])
    expect((await errorOf(write())).message).toContain("cannot have a ttl, because rows of users")
  expect(await outcome(table.delete(3))).toBe("has-children")
  await table.patch(3, { name: "c" })
  await table.expire(3, null)
  expect(await outcome(db.in(users).put(1, { team: 3 }))).toBe("ok")
})

test("expired children block nothing, and hide no living one", async () => {
  await db.in(users).put(99, { team: 2 })
  await db.in(users).putMany(
    Array.from({ length: 20 }, (_, id) => [id, { team: 1 + (id % 2) }]),
    { ttl: "2s" }
  )
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
  await world.clock.pause(2_100)
  expect(await db.in(teams).delete(1)).toBe(true)
  expect((await errorOf(db.in(teams).delete(2))).message).toContain("users[99]")
  expect(await outcome(db.in(users).put(0, { team: 1 }))).toBe("missing-parent")
})

test("Effect can define the child and catch the error by its tag", async () => {
  const table = db.in(usersWith({ value: Schema.toStandardSchemaV1(Schema.Struct({ team: Schema.Number })) }))
  const put = (team: number) =>
    Effect.tryPromise({ try: () => table.put(1, { team }), catch: (error) => error }).pipe(
      Effect.catchTag("CollectionError", ({ reason }) => Effect.succeed(reason))
    )
  expect(await Effect.runPromise(Effect.forEach([1, 9], put))).toEqual([undefined, "missing-parent"])
})
