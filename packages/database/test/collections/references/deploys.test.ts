/** Declaring, storing and removing references, and the schema changes that meet them. */

import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { readShape, updateShape } from "../../../src/collections/shapes/storedShape.ts"
import { define, errorOf, outcome, plainUsers, teams, users, usersWith } from "./teams.ts"

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(teams).putMany([1, 2, 3].map((id) => [id, {}]))
})
afterEach(() => world.close())

const same = (row) => row
const shapeOf = (name: string) => readShape(world.store.snapshot(), name)

test.each([
  ['Add index: ["team"]', { index: [["age", "team"]] }],
  ["without ignoreCase", { index: [{ on: "team", ignoreCase: true }] }],
  ["must be an array", { references: {} }],
  ["it contains null", { references: [null] }],
  ["on is 1", { references: [{ on: 1, to: teams }] }],
  ["already defined, got undefined", { references: [{ on: "team" }] }],
  ["unknown option onDelete", { references: [{ on: "team", to: teams, onDelete: "cascade" }] }],
  ["a field for each key part", { references: [{ on: ["team", "id"], to: teams }] }],
  ["key parts of the types [number]", { key: [String], keyFields: ["team"] }],
  ["keeps of migration 1, or a plain function", { migrations: [{ up: same, down: same }] }],
  ["keeps of migration 1", { migrations: [{ rename: { team: "club", club: "team" } }] }]
])("a wrong definition is refused: %s", (message, options) => {
  expect(() => usersWith(options)).toThrow(message)
})

test("a default other than null is refused before anything is stored", async () => {
  const put = (team) => db.in(usersWith({ value: z.object({ team: z.number().nullable().default(team) }) })).put(1, {})
  expect((await errorOf(put(1))).message).toContain("team must not get its value from a default")
  expect(await shapeOf("users")).toBeUndefined()
  expect(await outcome(put(null))).toBe("ok")
})

test("adding a reference does not wait, and checkReferences lists the orphans of the first lease too", async () => {
  const other = world.process()
  await other.in(plainUsers).put(1, { team: 8 })
  const startMs = world.clock.nowMs()
  await db.in(users).put(2, { team: 1 })
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
  expect(world.clock.nowMs() - startMs).toBeLessThan(10)
  const checking = db.checkReferences(users)
  await world.clock.pause(20)
  await other.in(plainUsers).put(3, { team: 9 })
  const orphans = [
    { key: [1], parent: "teams", parentKey: [8] },
    { key: [3], parent: "teams", parentKey: [9] }
  ]
  expect(await checking).toEqual({ rows: 3, missing: 2, orphans })
  expect(await outcome(other.in(plainUsers).put(4, { team: 9 }))).toBe("missing-parent")
})

test("a shape read in flight does not hide the reference from later calls", async () => {
  const [reached, gate] = [Promise.withResolvers(), Promise.withResolvers()]
  let isArmed = false
  const snapshot = (options) => {
    const real = world.store.snapshot(options)
    if (!isArmed) return real
    isArmed = false
    const timestamp = () => {
      reached.resolve()
      return gate.promise.then(() => real.timestamp())
    }
    return { get: (key) => real.get(key), timestamp }
  }
  const own = world.process({}, { snapshot })
  await own.in(teams).put(1, {})
  isArmed = true
  const reading = own.dropReference(define("teams"), "none")
  await reached.promise
  await own.in(users).put(1, { team: 1 })
  gate.resolve()
  await reading
  expect(await outcome(own.in(teams).delete(1))).toBe("has-children")
})

test("a start needs no transaction for stored references, and repairs a parent that has lost them", async () => {
  await db.in(users).put(1, { team: 1 })
  let count = 0
  const transaction = (body, options) => {
    count += 1
    return world.store.transaction(body, options)
  }
  await world.process({}, { transaction }).in(users).put(2, { team: 1 })
  expect(count).toBe(1)
  await updateShape(world.store, "teams", () => ({ referencedBy: undefined }))
  await world.process().in(users).put(3, { team: 1 })
  expect((await shapeOf("teams")).referencedBy).toEqual(["users"])
})

test("no parent is deleted until the child's index is filled", async () => {
  await db.in(define("users")).put(1, { team: 1 })
  await db.in(users).put(2, {})
  const { message, reason } = await errorOf(db.in(teams).delete(2))
  expect(reason).toBe("refused")
  expect(message).toContain('no ready index on "team". Call db.indexed or db.dropReference for users')
  await db.indexed(users)
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
  expect(await db.in(teams).delete(2)).toBe(true)
})

test("the rows that a migration rewrites are checked, and deletes wait for it", async () => {
  await db.in(users).put(1, { team: 3 })
  const up = ({ team }) => ({ team: team + 1 })
  const newer = usersWith({ migrations: [up] })
  expect(await outcome(db.indexed(newer))).toBe("missing-parent")
  await db.in(teams).put(4, {})
  expect(await outcome(db.in(teams).delete(4))).toBe("refused")
  await db.indexed(newer)
  expect(await outcome(db.in(teams).delete(4))).toBe("has-children")
  expect(await db.in(teams).delete(3)).toBe(true)
  const back = define("users", { index: ["team"], migrations: [{ up, down: ({ team }) => ({ team: team - 1 }) }] })
  expect((await errorOf(db.downgrade(back, { migrations: 0 }))).message).toContain("Call db.dropReference first")
})

test.each([null, "2h"])("expire with %p checks the parent that a row has after its migration", async (ttl) => {
  await db.in(plainUsers).put(1, { team: 0 }, { ttl: "1h" })
  await db.in(plainUsers).put(2, { team: 3 }, { ttl: "1h" })
  const newer = db.in(usersWith({ migrations: [({ team }) => ({ team: team + 1 })] }))
  expect(await outcome(newer.expire(1, ttl))).toBe("ok")
  expect(await newer.get(1)).toEqual({ team: 1 })
  expect((await errorOf(newer.expire(2, ttl)))?.message).toContain("teams[4], which does not exist")
  expect(await newer.expire(2, "1m")).toBe(true)
})

test("an upgrade and a downgrade keep a reference whose fields they keep", async () => {
  await db.in(users).put(1, { team: 1 })
  const newer = usersWith({ migrations: [{ up: same, down: same, keeps: ["team"] }] })
  for (const change of [() => db.upgrade(newer), () => db.downgrade(newer, { migrations: 0 })]) {
    await change()
    expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
    expect(await outcome(db.in(newer).put(2, { team: 9 }))).toBe("missing-parent")
  }
})

test("an upgrade does not rename the field of a stored reference that its definition omits", async () => {
  await db.in(users).put(1, { team: 1 })
  const up = ({ team }) => ({ club: team })
  const migrations = [{ up, down: ({ club }) => ({ team: club }), renames: { team: "club" } }]
  const renamed = define("users", { index: ["club"], migrations })
  expect((await errorOf(db.upgrade(renamed)))?.message).toContain(`fields of the reference on "team" to teams`)
  expect(await outcome(db.in(renamed).put(2, { club: 9 }))).toBe("missing-parent")
  await db.dropReference(renamed, "team")
  await db.upgrade(renamed)
  const final = define("users", { index: ["club"], references: [{ on: "club", to: teams }], migrations: [up] })
  expect((await db.checkReferences(final)).missing).toBe(0)
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
})

const clubsWith = (options = {}) =>
  define("users", {
    index: ["club"],
    references: [{ on: "club", to: teams }],
    migrations: [{ rename: { team: "club" } }],
    ...options
  })

test.each([
  ["in a new collection", async () => {}],
  [
    "after its upgrade",
    () =>
      db
        .in(plainUsers)
        .put(1, { team: 1 })
        .then(() => db.upgrade(clubsWith({ references: [] })))
  ],
  ["before its upgrade", () => db.in(plainUsers).put(1, { team: 1 })]
])("a reference is declared on a renamed field %s", async (_, prepare) => {
  await prepare()
  const clubs = clubsWith()
  expect((await db.checkReferences(clubs)).missing).toBe(0)
  await db.in(clubs).put(2, { club: 2 })
  expect(await outcome(db.in(clubs).put(3, { club: 9 }))).toBe("missing-parent")
  expect([await outcome(db.in(teams).delete(2)), await outcome(db.in(teams).delete(3))]).toEqual(["has-children", "ok"])
})

test("a reference follows the rename of its field, and is enforced at each step of the upgrade", async () => {
  await db.in(users).put(1, { team: 1 })
  const clubs = clubsWith()
  const [orphans, deletes] = [new Set(), new Set()]
  let id = 10
  const transaction = async (...args) => {
    // This process relies on the shapes from before the step.
    const lagging = world.process()
    await lagging.in(teams).put(++id, {})
    await outcome(lagging.in(teams).delete(1))
    const result = await world.store.transaction(...args)
    const table = world.process().in(clubs)
    await table.put(id, { club: id })
    orphans.add(await outcome(table.put(2, { club: 9 })))
    for (const parent of [1, id]) deletes.add(await outcome(lagging.in(teams).delete(parent)))
    return result
  }
  await world.process({}, { transaction }).upgrade(clubs)
  expect([orphans, deletes]).toEqual([new Set(["missing-parent"]), new Set(["has-children", "refused"])])
  expect((await shapeOf("users")).references).toMatchObject([{ fields: ["club"], migrations: 1 }])
  expect(await db.dropIndex(clubs, "team")).toBe(true)
  expect([await outcome(db.in(teams).delete(1)), await outcome(db.in(teams).delete(3))]).toEqual(["has-children", "ok"])
})

test("dropReference keeps a declared reference that is still stored under its old name", async () => {
  await db.in(users).put(1, { team: 1 })
  expect(await db.dropReference(clubsWith(), "team")).toBe(false)
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
})

test("an upgrade that fails in its second dry run leaves the reference under its old name", async () => {
  await db.in(users).put(1, { team: 1 })
  const transaction = async (...args) => {
    if ((await shapeOf("users")).upgradingFrom === 0) await outcome(db.in(users).put(2, { team: 2, club: 2 }))
    return world.store.transaction(...args)
  }
  expect(await outcome(world.process({}, { transaction }).upgrade(clubsWith()))).toBe("invalid-value")
  expect((await shapeOf("users")).references).toMatchObject([{ fields: ["team"] }])
  expect(await db.in(teams).delete(3)).toBe(true)
})

test("a definition that omits a stored reference cannot add a plain migration", async () => {
  await db.in(users).put(1, { team: 1 })
  const renamed = define("users", { migrations: [({ team }) => ({ club: team })] })
  const { message } = await errorOf(db.in(renamed).put(2, { club: 9 }))
  expect(message).toContain(`a new migration may change the fields of the reference on "team" to teams`)
  expect(await db.in(users).list().values()).toEqual([{ team: 1 }])
  await db.dropReference(renamed, "team")
  await db.in(renamed).put(2, { club: 9 })
  expect(await db.in(renamed).list().values()).toEqual([{ club: 1 }, { club: 9 }])
})

test("a definition without the reference can write with a migration that is stored or reversible", async () => {
  await db.in(users).put(1, { team: 1 })
  await db.indexed(usersWith({ migrations: [same] }))
  const script = db.in(define("users", { index: ["age"], migrations: [same, { up: same, down: same }] }))
  await script.put(2, { team: 2 })
  expect(await outcome(script.put(3, { team: 9 }))).toBe("missing-parent")
})

test("an upgrade does not disable a reference that is stored while it runs", async () => {
  await db.in(define("users", { index: ["team"] })).put(1, { team: 1 })
  const scanning = Promise.withResolvers()
  const up = ({ team }) => {
    scanning.resolve()
    return { club: team }
  }
  const upgrading = errorOf(db.upgrade(define("users", { migrations: [{ up, down: ({ club }) => ({ team: club }) }] })))
  await scanning.promise
  await db.in(users).put(2, { team: 2 })
  expect((await upgrading)?.message).toContain(`fields of the reference on "team" to teams`)
  expect(await outcome(db.in(users).put(3, { team: 9 }))).toBe("missing-parent")
})

test("a program that a migration overtakes does not store its reference", async () => {
  await db.in(plainUsers).put(1, { team: 1 })
  const [reached, gate] = [Promise.withResolvers(), Promise.withResolvers()]
  const transaction = (body, options) => {
    reached.resolve()
    return gate.promise.then(() => world.store.transaction(body, options))
  }
  const older = outcome(world.process({}, { transaction }).in(users).put(2, { team: 2 }))
  await reached.promise
  const newer = db.in(define("users", { migrations: [({ team }) => ({ team: `t${team}` })] }))
  await newer.put(3, { team: "t3" })
  gate.resolve()
  expect(await older).toBe("other-shape")
  expect(await shapeOf("users")).not.toHaveProperty("references")
})

test("an upgrade needs no keeps for a reference in the key", async () => {
  await db.in(usersWith({ keyFields: ["team"], index: [] })).put(1, { team: 1 })
  await db.upgrade(usersWith({ keyFields: ["team"], index: [], migrations: [{ up: same, down: same }] }))
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
})

test("a delete names db.upgrade if another field of the index awaits a migration", async () => {
  const newer = usersWith({ index: [["team", "age"]], migrations: [{ up: same, down: same, keeps: ["team"] }] })
  await db.indexed(newer)
  expect((await errorOf(db.in(teams).delete(2))).message).toEndWith("db.upgrade if the index awaits a migration")
  await db.upgrade(newer)
  expect(await db.in(teams).delete(2)).toBe(true)
})

test("dropIndex keeps the last ready index of a reference", async () => {
  await db.in(usersWith({ index: [], unique: ["team"] })).put(1, { team: 1 })
  expect(await db.dropIndex(users, "team")).toBe(true)
  const wider = usersWith({ index: [["team", "age"]] })
  const message = 'team is the last index of the reference on "team" to teams'
  expect((await errorOf(db.dropIndex(define("users"), "team"))).message).toContain(message)
  await db.in(wider).put(2, {})
  expect((await errorOf(db.dropIndex(wider, "team"))).message).toContain(message)
  await db.indexed(wider)
  expect(await db.dropIndex(wider, "team")).toBe(true)
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
})

test("dropReference removes an undeclared reference, and a program that declares it adds it again", async () => {
  await db.in(users).put(1, { team: 1 })
  expect((await errorOf(db.dropReference(users, "team"))).message).toContain("the definition declares")
  expect((await errorOf(db.dropReference(plainUsers, 1))).message).toContain("needs a field")
  expect([await db.dropReference(plainUsers, "team"), await db.dropReference(plainUsers, ["team"])]).toEqual([
    true,
    false
  ])
  expect(await shapeOf("users")).not.toHaveProperty("references")
  expect(await shapeOf("teams")).not.toHaveProperty("referencedBy")
  expect(await db.in(teams).delete(1)).toBe(true)
  expect(await outcome(world.process().in(users).put(2, { team: 1 }))).toBe("missing-parent")
  await db.dropReference(plainUsers, "team")
  expect((await db.checkReferences(users)).missing).toBe(1)
})

test("dropping one of two references to a parent keeps the other", async () => {
  const index = ["team", "former"]
  await db.in(usersWith({ index, references: index.map((on) => ({ on, to: teams })) })).put(1, { team: 1, former: 2 })
  await db.dropReference(users, "former")
  expect(await outcome(db.in(teams).delete(1))).toBe("has-children")
  expect(await db.in(teams).delete(2)).toBe(true)
})

test("a crash after a new migration is stored does not let a delete trust the old values of the index", async () => {
  await db.in(users).put(1, { team: 1 })
  const newer = usersWith({ migrations: [({ team }) => ({ team: team + 1 })] })
  let count = 0
  const transaction = (...args) =>
    ++count > 1 ? Promise.reject(new Error("killed")) : world.store.transaction(...args)
  await outcome(world.process({}, { transaction }).in(newer).put(2, {}))
  expect(await db.in(newer).get(1)).toEqual({ team: 2 })
  expect(await outcome(world.process().in(teams).delete(2))).toBe("refused")
  await db.indexed(newer)
  expect(await outcome(world.process().in(teams).delete(2))).toBe("has-children")
})

test("a reference checks its field after the field has left the key", async () => {
  await db.in(usersWith({ keyFields: ["team"], index: [] })).put(1, { team: 1 })
  await db.indexed(users)
  expect(await outcome(db.in(users).put(1, { team: 9 }))).toBe("missing-parent")
  await db.in(users).put(9, { team: 2 })
  expect(await outcome(db.in(teams).delete(2))).toBe("has-children")
})
