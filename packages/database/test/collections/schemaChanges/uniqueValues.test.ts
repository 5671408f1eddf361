/** A migration admits no duplicate, hides no row from a search, and stops at no duplicate that does not exist. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape, updateShape } from "../../../src/collections/shapes/storedShape.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  // Let the first deletion of expired rows pass, which follows the first write. The next is far away.
  await db.in(collection("other", { key: [Number], value: unchecked() })).put(1, 1, { ttl: "1ms" })
  await world.clock.pause(1_000)
})
afterEach(() => world.close())

const rows = (options = {}) => collection("rows", { key: [Number], value: unchecked(), ...options })
const shape = () => readShape(world.store.snapshot(), "rows")
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )
const rename = (from: string, to: string) => ({
  up: ({ [from]: value, ...rest }) => ({ ...rest, [to]: value }),
  down: ({ [to]: value, ...rest }) => ({ ...rest, [from]: value }),
  renames: { [from]: to }
})
const mapping = (up, down) => ({ up: ({ a }) => ({ a: up(a) }), down: ({ a }) => ({ a: down(a) }) })
const fold = mapping(
  (a) => a.toLowerCase(),
  (a) => a
)
const first = rows({ unique: ["a"] })
const renamed = rows({ unique: ["b"], migrations: [rename("a", "b")] })
const folded = rows({ unique: ["a"], migrations: [fold] })

/** A process that awaits `after` whenever one of its transactions has changed the shape, and `before` ahead of each. */
const watched = (after, before = async () => {}) => {
  const transaction = async (...args) => {
    await before()
    const old = await shape()
    const result = await world.store.transaction(...args)
    const now = await shape()
    if (now.changes !== old.changes) await after(now)
    return result
  }
  return world.process({}, { transaction })
}

/** Begins a transaction that has read row 1. The returned function lets it continue with `rest`. */
const begin = async (definition, rest) => {
  const [begun, released] = [Promise.withResolvers(), Promise.withResolvers()]
  const body = async (tx) => {
    await tx.in(definition).get(1)
    begun.resolve()
    await released.promise
    return rest(tx.in(definition))
  }
  const done = db.transaction(body, { timeoutMs: 60_000 })
  await begun.promise
  return () => {
    released.resolve()
    return done
  }
}

describe("during an upgrade", () => {
  test("the older program cannot repeat a value, although it has just read the shape", async () => {
    await db.in(first).put(0, { a: 0 })
    const outcomes = new Set()
    let older: ReturnType<Database["in"]>
    const readAnew = async () => {
      older = world.process().in(first)
      await reasonOf(older.delete(-1))
    }
    const writeBoth = async ({ changes }) => {
      await world.process().in(renamed).insert(changes, { b: changes })
      outcomes.add(await reasonOf(older.insert(-changes, { a: changes })))
    }
    await watched(writeBoth, readAnew).upgrade(renamed)
    expect(outcomes).toEqual(new Set(["taken", "other-shape"]))
  })

  test("a program that omits the renamed index cannot repeat a value, nor in the downgrade", async () => {
    await db.in(first).put(0, { a: "x" })
    const omitting = rows({ migrations: renamed.migrations })
    const outcomes = new Set()
    const own = watched(async ({ changes }) => {
      const table = world.process().in(omitting)
      await table.insert(changes, { b: changes })
      outcomes.add(await reasonOf(table.insert(-changes, { b: "x" })))
    })
    await own.upgrade(renamed)
    await own.downgrade(renamed, { migrations: 0 })
    expect(outcomes).toEqual(new Set(["taken"]))
  })

  test("a value that moves out of a kept object is not repeated", async () => {
    await db.in(rows({ unique: ["p.a"] })).put(0, { p: { a: "x" } })
    const up = (row) => ({ ...row, b: row.p.a })
    const down = ({ p }) => ({ p })
    const newer = rows({ unique: ["b"], migrations: [{ up, down, keeps: ["p"], renames: { "p.a": "b" } }] })
    const outcomes = new Set()
    const insert = async () => outcomes.add(await reasonOf(world.process().in(newer).insert(1, { b: "x" })))
    await reasonOf(watched(insert).upgrade(newer))
    expect(outcomes).not.toContain("done")
    expect(await db.in(newer).getBy("b", "x")).toEqual([[0], { p: { a: "x" }, b: "x" }])
  })

  test("a value is not looked up in the index of another field that has it too", async () => {
    await db.in(rows({ unique: ["a", "c"] })).put(1, { a: "login", c: "x" })
    const both = [rename("a", "b"), rename("c", "d")]
    const migration = {
      up: (row) => both[0].up(both[1].up(row)),
      down: (row) => both[0].down(both[1].down(row)),
      renames: { a: "b", c: "d" }
    }
    const newer = rows({ unique: ["b", "d"], migrations: [migration] })
    const outcomes = new Set()
    const insert = async () => outcomes.add(await reasonOf(world.process().in(newer).insert(2, { b: "x", d: "x" })))
    await watched(insert).upgrade(newer)
    expect(outcomes).toEqual(new Set(["taken"]))
  })

  test("a paused earlier upgrade does not end the checks", async () => {
    const third = rows({ unique: ["c"], migrations: [...renamed.migrations, { rename: { b: "c" } }] })
    await db.in(first).put(1, { a: "x" })
    const [paused, resumed] = [Promise.withResolvers(), Promise.withResolvers()]
    // Stand still just before the transaction that would remove the mark, which is the one that writes the shape last.
    const transaction = async (body, options) => {
      const isLast = async (txn) => {
        const before = await readShape(txn, "rows")
        await body(txn)
        throw before.upgradingFrom !== undefined && (await readShape(txn, "rows")).upgradingFrom === undefined
      }
      if ((await world.store.transaction(isLast).catch((thrown) => thrown)) === true) {
        paused.resolve()
        await resumed.promise
      }
      return world.store.transaction(body, options)
    }
    const earlier = reasonOf(world.process({}, { transaction }).upgrade(renamed))
    await paused.promise
    const outcomes = new Set()
    const later = watched(async ({ downgradingTo, migrations }) => {
      if (migrations < 2 || downgradingTo !== undefined) return
      resumed.resolve()
      await earlier
      outcomes.add(await reasonOf(world.process().in(third).insert(2, { c: "x" })))
    })
    // The paused process keeps renewing its lock, if it has one.
    void world.clock.pause(5_000).then(resumed.resolve)
    await later.upgrade(third)
    expect(outcomes).toEqual(new Set(["taken"]))
  })

  test("dropIndex refuses the old name of a renamed field until the end", async () => {
    await db.in(first).put(1, { a: "x" })
    await expect(db.dropIndex(renamed, "a")).rejects.toThrow("a keeps a renamed field unique. Call db.upgrade first")
    expect(await reasonOf(db.in(renamed).insert(2, { b: "x" }))).toBe("taken")
    await db.upgrade(renamed)
    expect(await db.dropIndex(renamed, "a")).toBe(true)
    expect(await reasonOf(db.in(renamed).insert(2, { b: "x" }))).toBe("taken")
  })
})

describe("a migration that keeps all unique values needs no conversion", () => {
  const unconverted = ({ converting }) => expect(converting).toBeUndefined()
  const keeping = { up: (row) => row, keeps: ["b"] }

  test("in an upgrade and a downgrade across two renames of one field", async () => {
    await db.in(first).put(0, { a: "x" })
    const migrations = [{ rename: { a: "b" } }, { rename: { b: "c" } }]
    const third = rows({ value: z.object({ c: z.string() }), unique: ["c"], migrations })
    const own = watched(async (now) => {
      unconverted(now)
      const table = world.process().in(third)
      await table.insert(now.changes, { c: `${now.changes}` })
      expect(await reasonOf(table.insert(-1, { c: "x" }))).toBe("taken")
    })
    await own.upgrade(third)
    await own.downgrade(third, { migrations: 0 })
    expect((await shape()).migrations).toBe(0)
  })

  test.each([
    ["renamed", { rename: { a: "b" } }, { a: "x" }, ["a"]],
    ["dropped", { drop: ["a"] }, { a: "y", b: "x" }, ["a", "b"]]
  ])("beside the index of a field that was %s earlier", async (_, step, row, unique) => {
    const after = (...later) => rows({ unique: ["b"], migrations: [step, ...later] })
    await db.in(rows({ unique })).put(1, row)
    await db.upgrade(after())
    await watched(unconverted).upgrade(after({ ...keeping, down: keeping.up }))
    const table = db.in(after(keeping, keeping))
    await table.insert(2, { b: "y" })
    expect(await reasonOf(table.insert(3, { b: "x" }))).toBe("taken")
  })

  test("in a new collection whose unique field has got its first name back", async () => {
    const table = db.in(rows({ unique: ["a"], migrations: [rename("a", "b"), rename("b", "a")] }))
    await table.insert(1, { a: "x" })
    expect(await reasonOf(table.insert(2, { a: "x" }))).toBe("taken")
  })

  test("unless it declares the old name again", async () => {
    await db.in(first).put(1, { a: "x" })
    await db.upgrade(renamed)
    const copying = { ...keeping, up: (row) => ({ ...row, a: row.b }) }
    const again = rows({ unique: ["a", "b"], migrations: [...renamed.migrations, copying] })
    await expect(db.in(again).delete(1)).rejects.toThrow("a is unique, but the migrations change its value in rows[1]")
  })

  test("if a rename is upgraded before a migration without down", async () => {
    await db.in(first).put(1, { a: "x" })
    const table = db.in(rows({ unique: ["b"], migrations: [...renamed.migrations, keeping] }))
    await expect(table.delete(1)).rejects.toThrow("Deploy the rename alone")
    await db.upgrade(renamed)
    expect(await table.delete(1)).toBe(true)
  })
})

describe("the dry run of an upgrade refuses, before the older program is locked out,", () => {
  test("duplicates in a new unique index on a field that the migration keeps", async () => {
    await db.in(rows()).putMany([1, 2].map((id) => [id, { a: id, c: 0 }]))
    const newer = rows({ unique: ["c"], migrations: [{ ...rename("a", "b"), keeps: ["c"] }] })
    expect(await reasonOf(db.upgrade(newer))).toBe("taken")
    expect((await shape()).migrations).toBe(0)
  })

  test("duplicates in a field that has moved from unique to index, until dropIndex", async () => {
    await db.in(first).putMany(["x", "X"].map((a, id) => [id, { a }]))
    const newer = rows({ index: ["a"], migrations: [fold] })
    await expect(db.upgrade(newer)).rejects.toThrow('call db.dropIndex(collection, "a")')
    expect((await shape()).migrations).toBe(0)
    await db.dropIndex(newer, "a")
    await db.upgrade(newer)
    expect(await db.in(newer).by("a", "x").keys()).toEqual([[0], [1]])
  })

  test("a new form that cannot be stored, if an index needs it", async () => {
    await db.in(first).put(1, { a: 1 })
    const migrations = [{ up: ({ a }) => ({ b: a, show: () => a }), down: ({ b }) => ({ a: b }) }]
    expect(await reasonOf(db.upgrade(rows({ unique: ["b"], migrations })))).toBe("invalid-value")
    expect((await shape()).migrations).toBe(0)
    await db.dropIndex(rows(), "a")
    await db.upgrade(rows({ migrations }))
  })
})

describe("before an upgrade", () => {
  test("a renamed field cannot gain a default, which the index on its old name lacks", async () => {
    await db.in(first).put(1, {})
    const value = z.object({ b: z.string().default("x") })
    const table = db.in(rows({ value, unique: ["b"], migrations: renamed.migrations }))
    await expect(table.insert(2, { b: "x" })).rejects.toThrow("its old name a has no complete unique index")
  })

  test("a list's update can shift the values of a renamed field", async () => {
    await db.in(first).putMany([1, 2, 3].map((a) => [a, { a }]))
    expect(
      await db
        .in(renamed)
        .list()
        .update(({ b }) => ({ b: b - 1 }))
    ).toBe(3)
    expect(await db.in(first).list().values()).toEqual([{ a: 0 }, { a: 1 }, { a: 2 }])
  })

  test.each([
    ["keeps", { ...fold, keeps: ["a"] }, "a"],
    ["renames", { up: ({ a }) => ({ b: a.toLowerCase() }), down: ({ b }) => ({ a: b }), renames: { a: "b" } }, "b"]
  ])("a false %s is refused in the row that shows it", async (_, migration, field) => {
    await db.in(first).putMany(["x", "Y"].map((a, id) => [id, { a }]))
    const newer = rows({ unique: [field], migrations: [migration] })
    expect(await db.in(newer).get(0)).toEqual({ [field]: "x" })
    await expect(db.in(newer).get(1)).rejects.toThrow(`${field} is in keeps or renames, but up changes its value`)
    expect(await reasonOf(db.in(newer).insert(2, { [field]: "Z" }))).toBe("invalid-value")
    expect(await reasonOf(db.upgrade(newer))).toBe("invalid-value")
  })

  test("a write of a declared rename migrates no other row", async () => {
    await db.in(first).put(1, { a: "other" })
    const seen = new Set()
    const { up, ...rest } = rename("a", "b")
    const counting = (row) => {
      seen.add(row.a)
      return up(row)
    }
    await db.in(rows({ unique: ["b"], migrations: [{ ...rest, up: counting }] })).insert(2, { b: "own" })
    expect(seen).toEqual(new Set(["own"]))
  })
})

describe("a row that a transaction renews after it has expired", () => {
  const renewing = async (definition, value) => {
    await db.in(definition).put(1, value, { ttl: "10ms" })
    const finish = await begin(definition, (table) => table.expire(1, "1h"))
    await world.clock.pause(20)
    return finish
  }

  test("does not return beside a row that has taken its value in a correction", async () => {
    await db.in(rows()).putMany([2, 3].map((id) => [id, { a: "twice" }]))
    await db.in(rows()).put(1, { a: "x" }, { ttl: "3s" })
    expect(await reasonOf(db.indexed(first))).toBe("taken")
    const finish = await begin(first, (table) => table.expire(1, "1h"))
    await world.clock.pause(3_000)
    await db.in(first).put(2, { a: "x" })
    expect(await finish()).toBe(false)
  })

  test("does not return beside a row that has taken its value in another index", async () => {
    await db.in(first).put(1, { a: "x" }, { ttl: "3s" })
    const finish = await begin(renamed, (table) => table.expire(1, "1h"))
    let isRenewed: boolean | undefined
    await watched(async ({ downgradingTo, migrations }) => {
      if (migrations === 0 || downgradingTo !== undefined || isRenewed !== undefined) return
      await world.clock.pause(3_000)
      await world.process().in(renamed).insert(2, { b: "x" })
      isRenewed = await finish()
    }).upgrade(renamed)
    expect(isRenewed).toBe(false)
  })

  test("does not return without its index entry", async () => {
    const newer = rows({ unique: ["a"], migrations: [fold.up] })
    await db.in(first).put(1, { a: "X" }, { ttl: "10ms" })
    const finish = await begin(newer, (table) => table.expire(1, "1h"))
    await world.clock.pause(20)
    await db.indexed(newer)
    expect(await finish()).toBe(false)
  })

  test("does not return without its entry in a plain index", async () => {
    const newer = rows({ index: ["a"], migrations: [fold.up] })
    await db.in(rows({ index: ["a"] })).put(1, { a: "X" }, { ttl: "10ms" })
    const finish = await begin(newer, (table) => table.expire(1, "1h"))
    await world.clock.pause(20)
    await db.indexed(newer)
    expect(await finish()).toBe(false)
  })

  test("does not return in the new form after a downgrade", async () => {
    await db.upgrade(renamed)
    const finish = await renewing(renamed, { b: "x" })
    await db.downgrade(renamed, { migrations: 0 })
    expect(await finish()).toBe(false)
  })
})

test("an index that is added again is migrated, although another index was refreshed just before", async () => {
  const newer = rows({ index: ["c", "a"], migrations: [fold.up] })
  await db.in(rows({ index: ["c", "a"] })).put(1, { a: "X" })
  await db.dropIndex(rows({ index: ["c"] }), "a")
  await db.in(newer).put(2, { a: "x" })
  await world.clock.pause(20)
  let pausing: Promise<void> | undefined
  await watched(() => (pausing ??= world.clock.pause(5_000))).indexed(newer)
  expect(await db.in(newer).by("a", "x").keys()).toEqual([[1], [2]])
})

test.each([
  ["dropIndex", rows({ index: ["a"] }), "a", () => db.dropIndex(rows(), "a")],
  ["an upgrade", renamed, "b", () => db.upgrade(renamed)]
])("a transaction that has begun before %s finds its own write", async (_, definition, field, change) => {
  await db.in(definition).put(1, { [field]: "draft" })
  await db.in(definition).by(field, "draft").keys()
  const finish = await begin(definition, async (table) => {
    await table.put(1, { [field]: "paid" })
    return [await table.by(field, "draft").keys(), await table.find({ [field]: "paid" }).count()]
  })
  await change()
  expect(await finish()).toEqual([[], 1])
})

describe.each([
  ["shifts", (a) => a + 1, (a) => a - 1],
  ["reverses", (a) => 299 - a, (a) => 299 - a]
])("a migration that %s a unique position", (_, up, down) => {
  const ids = Array.from({ length: 300 }, (_, id) => id)
  const migration = mapping(up, down)
  beforeEach(() => db.in(first).putMany(ids.map((id) => [id, { a: id }])))
  const expectIndexed = async (definition, positionOf) => {
    expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
    expect(await shape()).not.toHaveProperty("converting")
    expect(await db.checkIndexes(definition)).toMatchObject({ rows: 300, entries: 300, faults: 0 })
    expect(await db.in(definition).getBy("a", positionOf(7))).toEqual([[7], { a: positionOf(7) }])
  }

  test("is upgraded and downgraded, and admits no duplicate at any step", async () => {
    const newer = rows({ unique: ["a"], migrations: [migration] })
    const outcomes = new Set()
    const insert = async () =>
      outcomes.add(
        await reasonOf(
          world
            .process()
            .in(newer)
            .insert(-1, { a: up(200) })
        )
      )
    await watched(insert).upgrade(newer)
    await expectIndexed(newer, up)
    await watched(insert).downgrade(newer, { migrations: 0 })
    await expectIndexed(first, (id) => id)
    expect(outcomes).toEqual(new Set(["other-shape", "taken"]))
  })

  test("is indexed without down", async () => {
    const newer = rows({ unique: ["a"], migrations: [migration.up] })
    await db.indexed(newer)
    await expectIndexed(newer, up)
  })

  test("is indexed after release 0.13 has stored the migration", async () => {
    const newer = rows({ unique: ["a"], migrations: [migration.up] })
    await updateShape(world.store, "rows", () => ({ migrations: 1 }))
    expect(
      await reasonOf(
        world
          .process()
          .in(newer)
          .insert(-1, { a: up(299) })
      )
    ).toBe("other-shape")
    await world.process().indexed(newer)
    await expectIndexed(newer, up)
  })
})

test("a real duplicate after a migration without down leaves the index in force", async () => {
  await db.in(first).putMany(["x", "X"].map((a, id) => [id, { a }]))
  expect(await reasonOf(db.indexed(rows({ unique: ["a"], migrations: [fold.up] })))).toBe("taken")
  expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
})

describe("a serializable transaction that replaces an expired row and counts", () => {
  const seats = rows()
  const book = async (rest) => {
    await db.in(seats).put(1, "held", { ttl: "10ms" })
    await world.clock.pause(20)
    let runs = 0
    const body = async (tx) => {
      runs += 1
      await tx.in(seats).insert(1, "sold")
      return rest(tx, await tx.in(seats).count(), runs)
    }
    return [await db.transaction(body, { isolation: "serializable", attempts: 4 }), runs]
  }

  test("commits at once", async () => {
    expect(await book((_, count) => count)).toEqual([1, 1])
  })

  test("is repeated if another row expires before its commit", async () => {
    await db.in(seats).put(2, "held", { ttl: "100ms" })
    expect(await book((_, count) => world.clock.pause(200).then(() => count))).toEqual([1, 2])
  })
})

test("two unique fields swap their names, and an insert takes no entry of another row meanwhile", async () => {
  const swap = ({ a, b }) => ({ a: b, b: a })
  const newer = rows({ unique: ["a", "b"], migrations: [{ up: swap, down: swap, renames: { a: "b", b: "a" } }] })
  const values = [
    { a: 0, b: 5 },
    { a: 1, b: 4 },
    { a: 4, b: 1 }
  ]
  await db.in(rows({ unique: ["a", "b"] })).putMany([...values.entries()])
  const outcomes = new Set()
  await watched(async () => {
    for (const n of [0, 5]) outcomes.add(await reasonOf(world.process().in(newer).insert(9, { a: n, b: n })))
  }).upgrade(newer)
  expect(outcomes).toEqual(new Set(["other-shape", "taken"]))
  expect(await db.checkIndexes(newer)).toMatchObject({ entries: 6, faults: 0 })
})

test("an upgrade finishes an interrupted dropIndex, instead of refusing duplicates in that index", async () => {
  await db.in(first).putMany(["x", "X"].map((a, id) => [id, { a }]))
  const newer = rows({ index: ["a"], migrations: [fold] })
  await expect(watched(() => Promise.reject(new Error("killed"))).dropIndex(newer, "a")).rejects.toThrow("killed")
  expect(await shape()).toMatchObject({ unique: ["a"] })
  await db.upgrade(newer)
  expect(await db.in(newer).by("a", "x").keys()).toEqual([[0], [1]])
})

describe("a migration that may change a unique value", () => {
  const plain = rows({ unique: ["a"], migrations: [fold.up] })
  const killedAt = (isDue) => watched((now) => isDue(now) && Promise.reject(new Error("killed")))
  const isSwitched = ({ upgradingFrom }) => upgradingFrom !== undefined

  test.each([
    ["a function", plain],
    ["up and down", folded],
    ["a rename without down", rows({ unique: ["b"], migrations: [({ a }) => ({ b: a.toLowerCase() })] })]
  ])("as %s is stored only by a conversion, and rows are readable throughout", async (_, newer) => {
    const [field] = newer.unique
    await db.in(first).put(1, { a: "X" })
    const before = await shape()
    const table = db.in(newer)
    for (const call of [() => table.insert(2, { [field]: "y" }), () => table.delete(1)])
      await expect(call()).rejects.toThrow(/is unique, but (migration 1 may change it|the migrations change its value)/)
    expect(await reasonOf(db.checkReferences(newer))).toBe("other-shape")
    await world.clock.pause(5_000)
    expect(await shape()).toEqual(before)
    const outcomes = new Set()
    await watched(async ({ converting }) => {
      const own = world.process()
      expect(await own.in(newer).getBy(field, "x")).toEqual([[1], { [field]: "x" }])
      if (converting === undefined) return
      for (const one of [first, newer]) outcomes.add(await reasonOf(own.in(one).delete(1)))
    }).indexed(newer)
    expect(outcomes).toEqual(new Set(["other-shape"]))
    expect(await reasonOf(table.insert(2, { [field]: "x" }))).toBe("taken")
    // A later process needs no call, and changes nothing.
    const after = await shape()
    await world
      .process()
      .in(newer)
      .insert(2, { [field]: "y" })
    await world.process().indexed(newer)
    expect(await shape()).toEqual(after)
  })

  test("is converted once if several processes start together", async () => {
    await db.in(first).put(1, { a: "X" })
    const starts = new Set()
    const note = (now) => now.converting && !isSwitched(now) && starts.add(now.changes)
    await Promise.all([1, 2, 3].map(() => watched(note).indexed(plain)))
    expect(starts.size).toBe(1)
  })

  test("reports a duplicate before any change, and goes on after the older definition has corrected it", async () => {
    await db.in(first).putMany(["x", "X"].map((a, id) => [id, { a }]))
    const before = await shape()
    await expect(db.indexed(plain)).rejects.toThrow(/rows\[1\]: the row \[0\] has the same a.*with 0 migrations/)
    expect(await shape()).toEqual(before)
    await db.in(first).put(1, { a: "Y" })
    await db.indexed(plain)
    expect(await db.in(plain).getBy("a", "y")).toEqual([[1], { a: "y" }])
  })

  test("refuses a duplicate that the older program writes after the dry run, and that program goes on", async () => {
    const older = world.process().in(first)
    await older.put(1, { a: "x" })
    const writeLate = ({ converting }) => converting && older.put(2, { a: "X" })
    await expect(watched(writeLate).upgrade(folded)).rejects.toThrow("rows[2]: the row [1] has the same a")
    await older.put(2, { a: "Y" })
    await db.upgrade(folded)
    expect(await db.in(folded).by("a", "y").keys()).toEqual([[2]])
  })

  test("lets no open transaction of the older program commit", async () => {
    await db.in(first).put(1, { a: "x" })
    const finish = await begin(first, (table) => table.insert(2, { a: "X" }))
    let outcome: string | undefined
    await watched(async (now) => {
      if (isSwitched(now)) outcome ??= await reasonOf(finish())
    }).upgrade(folded)
    expect(outcome).toBe("other-shape")
  })

  test("that was killed before the switch is undone by the older program", async () => {
    await db.in(first).put(1, { a: "X" })
    await expect(killedAt(() => true).indexed(plain)).rejects.toThrow("killed")
    await expect(world.process().in(first).put(2, { a: "Y" })).rejects.toThrow("its rows are being converted")
    await db.indexed(first)
    await db.in(first).put(2, { a: "Y" })
    expect(await db.in(first).getBy("a", "X")).toEqual([[1], { a: "X" }])
  })

  test("keeps the index that only the older program declares, after a killed downgrade", async () => {
    const reversal = mapping(
      (a) => 9 - a,
      (a) => 9 - a
    )
    const newer = rows({ migrations: [reversal] })
    await db.in(first).putMany(Array.from({ length: 10 }, (_, id) => [id, { a: id }]))
    await db.upgrade(newer)
    const isFilling = ({ adding }) => adding[0]?.state === "writes"
    await expect(killedAt(isFilling).downgrade(newer, { migrations: 0 })).rejects.toThrow("killed")
    await db.upgrade(newer)
    expect(await shape()).toMatchObject({ unique: ["a"], adding: [], migrations: 1 })
    expect(await db.checkIndexes(newer)).toMatchObject({ entries: 10, faults: 0 })
  })

  test("that has stopped admits no duplicate from a program that omits the index", async () => {
    await db.in(first).putMany(["X", "x", "Y"].map((a, id) => [id, { a }]))
    await updateShape(world.store, "rows", () => ({ migrations: 1, upgradingFrom: 0, converting: "running" }))
    expect(await reasonOf(db.indexed(plain))).toBe("taken")
    const table = world.process().in(rows({ migrations: plain.migrations }))
    expect(await reasonOf(table.insert(9, { a: "y" }))).toBe("other-shape")
    await table.delete(0)
    await db.indexed(plain)
  })

  test("that release 0.13 has begun stops at bad rows, and admits only their corrections", async () => {
    await db.in(first).putMany(["x", "X", 7, "Z"].map((a, id) => [id, { a }]))
    await updateShape(world.store, "rows", () => ({ migrations: 1, upgradingFrom: 0 }))
    expect(await reasonOf(world.process().indexed(folded))).toBe("invalid-value")
    expect(await shape()).toMatchObject({ converting: "stopped" })
    const table = world.process().in(folded)
    expect(await reasonOf(table.insert(9, { a: "new" }))).toBe("other-shape")
    expect(await reasonOf(table.put(3, { a: "new" }))).toBe("other-shape")
    expect(await reasonOf(table.put(2, { a: "z" }))).toBe("taken")
    await table.put(2, { a: "seven" })
    expect(await reasonOf(db.indexed(folded))).toBe("taken")
    await table.put(1, { a: "y" })
    await db.indexed(folded)
    expect((await table.list().values()).map(({ a }) => a)).toEqual(["x", "y", "seven", "z"])
    expect(await db.checkIndexes(folded)).toMatchObject({ entries: 4, faults: 0 })
  })
})

test("the guide's recipe changes unique values through a new field, while both versions write", async () => {
  const users = (shape, options) => collection("rows", { key: [Number], value: z.object(shape), ...options })
  const optional = z.string().optional()
  const original = users({ email: z.string() }, { unique: ["email"] })
  const onWrite = (row) => ({ ...row, login: row.email?.toLowerCase() ?? row.login })
  const both = users({ email: optional, login: optional }, { unique: ["email", "login"], onWrite })
  const last = users({ login: z.string() }, { unique: ["login"], migrations: [{ drop: ["email"] }] })
  await db.in(original).putMany(["Ada", "ADA"].map((email, id) => [id, { email }]))
  await db.indexed(both)
  await db.in(both).put(2, { email: "Bob" })
  await db.in(original).patch(2, { email: "Rob" })
  const rewrite = () =>
    db
      .in(both)
      .list()
      .update((row) => row, { batchSize: 128 })
  expect(await reasonOf(rewrite())).toBe("taken")
  await db.in(both).patch(1, { email: "Ada2" })
  await rewrite()
  await db.in(last).put(3, { login: "eve" })
  expect(await reasonOf(db.in(both).put(4, { email: "EVE" }))).toBe("taken")
  const states = new Set()
  await watched(({ converting }) => states.add(converting)).upgrade(last)
  expect(states).toEqual(new Set([undefined]))
  expect(await db.dropIndex(last, "email")).toBe(true)
  expect(await db.in(last).list().values()).toEqual(["ada", "ada2", "rob", "eve"].map((login) => ({ login })))
  expect(await reasonOf(db.in(last).put(4, { login: "ada" }))).toBe("taken")
})
