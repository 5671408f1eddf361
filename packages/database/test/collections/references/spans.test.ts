/** A delete of many parents in key order reads one span of the children's index, and still leaves no orphan. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { readSetBounds } from "../../../../client/src/txn/reads/ReadSet.ts"
import { define, errorOf, outcome, teams, users } from "./teams.ts"

const evenIds = (length: number) => Array.from({ length }, (_, i) => 2 * i)
/** The odd teams lie within the span of these. */
const ids = evenIds(20)
const members = define("members", {
  key: [Number, Number],
  keyFields: ["team", "id"],
  references: [{ on: "team", to: teams }]
})

let world: Awaited<ReturnType<typeof virtualStore>>
let other: ReturnType<typeof world.process>
let runs: number
/** Runs before the commit of each run of a transaction of `racing`. */
let beforeCommit: () => unknown
beforeEach(async () => {
  world = await virtualStore()
  other = world.process()
  await other.in(teams).putMany(Array.from({ length: 400 }, (_, id) => [id, {}]))
  await other.indexed(users)
  runs = 0
  beforeCommit = () => {}
})
afterEach(() => world.close())

describe.each(["snapshot", "serializable"])("with %s isolation", (isolation) => {
  const racing = async () => {
    const outside = process.getBuiltinModule("node:async_hooks").AsyncLocalStorage.snapshot()
    const transaction = (body, options) =>
      world.store.transaction(async (txn) => {
        const result = await body(txn)
        runs += 1
        await outside(() => beforeCommit())
        return result
      }, options)
    const db = world.process({ isolation }, { transaction })
    await db.in(teams).put(-1, {})
    runs = 0
    return db
  }

  test.each([0, 20, 38])("a concurrent child of team %d refuses the delete", async (team) => {
    const db = await racing()
    beforeCommit = () => other.in(users).put(1, { team })
    expect(await errorOf(db.in(teams).deleteMany(ids))).toMatchObject({ reason: "has-children", key: [team] })
    expect(await other.checkReferences(users)).toMatchObject({ rows: 1, missing: 0 })
  })

  test("a child whose transaction commits after the delete is refused", async () => {
    const db = await racing()
    beforeCommit = () => other.in(teams).deleteMany(ids)
    expect(await outcome(db.in(users).put(1, { team: 20 }))).toBe("missing-parent")
  })

  test("a steady writer of other teams' children causes one rerun", async () => {
    const db = await racing()
    beforeCommit = () => other.in(users).put(runs, { team: 21 })
    await db.in(teams).deleteMany(ids)
    expect([runs, await other.in(teams).count()]).toEqual([2, 381])
  })

  test("a program's transaction does not depend on other teams' children", async () => {
    const db = await racing()
    beforeCommit = () => other.in(users).put(runs, { team: 21 })
    await db.transaction((tx) => tx.in(teams).deleteMany(ids), { attempts: 1 })
    expect(await other.in(teams).count()).toBe(381)
  })
})

test.each([
  ["ascending", ids],
  ["descending", ids.toReversed()]
])("%s keys are refused only for their own live children", async (_, keys) => {
  await other.in(users).putMany([1, 19, 21, 37].map((team) => [team, { team }]))
  await other.in(users).put(10, { team: 10 }, { ttl: "1ms" })
  await world.clock.pause(10)
  for (const team of [0, 20, 38]) {
    await other.in(users).put(0, { team })
    expect(await errorOf(other.in(teams).deleteMany(keys))).toMatchObject({ reason: "has-children", key: [team] })
  }
  await other.in(users).delete(0)
  expect(await outcome(other.in(teams).deleteMany(keys))).toBe("ok")
})

test("a child is found in its key, and behind more entries than a span may have", async () => {
  await other.in(members).put([38, 0], { team: 38, id: 0 })
  const refusal = { reason: "has-children", key: [38] }
  expect(await errorOf(other.in(teams).deleteMany(ids))).toMatchObject(refusal)
  await other.in(members).putMany(ids.map((id) => [[1, id], { team: 1, id }]))
  expect(await errorOf(other.in(teams).deleteMany(ids))).toMatchObject(refusal)
})

test("the commit checks one read for all parents", async () => {
  const { readsMax } = readSetBounds
  readSetBounds.readsMax = 100
  try {
    const db = world.process({ isolation: "snapshot" })
    expect(await outcome(db.in(teams).deleteMany(evenIds(200)))).toBe("ok")
  } finally {
    readSetBounds.readsMax = readsMax
  }
})
