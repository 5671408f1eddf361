/** A migration admits no duplicate, hides no row from a search, and stops at no duplicate that does not exist. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { packKey, rowKeyOf } from "@reefkv/format/internal"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"
import { readShape } from "../../../src/collections/shapes/storedShape.ts"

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
    const third = rows({ unique: ["c"], migrations: [rename("a", "b"), rename("b", "c")] })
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

  test("a duplicate that the older program writes after the dry run is refused, and that program goes on", async () => {
    await db.in(first).put(1, { a: "x" })
    const writeLate = async ({ migrations, upgradingFrom }) => {
      if (migrations === 0 && upgradingFrom === 0) await db.in(first).put(2, { a: "X" })
    }
    await expect(watched(writeLate).upgrade(folded)).rejects.toThrow("rows[2]: the row [1] has the same a")
    await db.in(first).put(2, { a: "Y" })
    await db.upgrade(folded)
    expect(await db.in(folded).by("a", "y").keys()).toEqual([[2]])
  })

  test("a transaction does not rely on a scan from before the older program's last write", async () => {
    await db.in(folded).put(1, { a: "first" })
    const finish = await begin(folded, (table) => table.insert(3, { a: "x" }))
    await db.in(first).put(2, { a: "X" })
    let outcome: string | undefined
    await watched(async ({ downgradingTo, migrations }) => {
      if (migrations === 1 && downgradingTo === undefined) outcome ??= await reasonOf(finish())
    }).upgrade(folded)
    expect(outcome).toBe("taken")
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
    await expect(db.upgrade(newer)).rejects.toThrow('Call db.dropIndex for "a" first')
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
    await db.upgrade(rows({ migrations }))
  })
})

describe("before an upgrade", () => {
  test("a value is taken if `up` gives it to another row", async () => {
    await db.in(first).put(1, { a: "X" })
    expect(await reasonOf(db.in(folded).insert(2, { a: "x" }))).toBe("taken")
  })

  test("rows whose migration fails can be corrected one by one", async () => {
    await db.in(first).putMany([1, 2].map((id) => [id, { a: id }]))
    for (const id of [1, 2]) await db.in(folded).put(id, { a: `x${id}` })
    expect(await db.in(folded).list().values()).toEqual([{ a: "x1" }, { a: "x2" }])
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

  test("does not return beside a row that has taken its value in a scan", async () => {
    const finish = await renewing(first, { a: "X" })
    await db.in(folded).insert(2, { a: "x" })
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
  ["dropIndex", first, "a", () => db.dropIndex(rows(), "a")],
  ["an upgrade", renamed, "b", () => db.upgrade(renamed)]
])("a transaction that has begun before %s finds its own write", async (_, definition, field, change) => {
  await db.in(first).put(1, { a: "draft" })
  await db.in(definition).getBy(field, "draft")
  const finish = await begin(definition, async (table) => {
    await table.put(1, { [field]: "paid" })
    return [await table.getBy(field, "draft"), await table.find({ [field]: "paid" }).count()]
  })
  await change()
  expect(await finish()).toEqual([undefined, 1])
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
    expect(await shape()).not.toHaveProperty("suspended")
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
    expect(outcomes).toEqual(new Set(["taken"]))
  })

  test("is indexed without down, and the suspended index is still enforced", async () => {
    const newer = rows({ unique: ["a"], migrations: [migration.up] })
    const outcomes = new Set()
    await watched(async ({ suspended }) => {
      if (suspended)
        outcomes.add(
          await reasonOf(
            world
              .process()
              .in(newer)
              .insert(-1, { a: up(200) })
          )
        )
    }).indexed(newer)
    await expectIndexed(newer, up)
    expect(outcomes).toEqual(new Set(["taken"]))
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
  expect(outcomes).toEqual(new Set(["taken"]))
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

describe("while an index is suspended", () => {
  const reversal = mapping(
    (a) => 299 - a,
    (a) => 299 - a
  )
  beforeEach(() => db.in(first).putMany(Array.from({ length: 300 }, (_, id) => [id, { a: id }])))

  test("a transaction does not rely on a scan from before the last write that used the index", async () => {
    const newer = rows({ unique: ["a"], migrations: [reversal.up] })
    const finish = await begin(newer, (table) => table.insert(-2, { a: 300 }))
    await db.in(first).put(-1, { a: -1 })
    let outcome: string | undefined
    await watched(async ({ adding }) => {
      if (adding[0]?.state === "deletes") outcome ??= await reasonOf(finish())
    }).indexed(newer)
    expect(outcome).toBe("taken")
  })

  test("the backfill of another index leaves it to the interrupted downgrade", async () => {
    const migrations = [{ ...reversal, keeps: ["c"] }]
    const newer = rows({ unique: ["a"], migrations })
    await db.upgrade(newer)
    let steps = 0
    const dieAfterFirstPage = async () => {
      const { adding } = await shape()
      if (adding[0]?.state === "deletes" && ++steps > 1) throw new Error("killed")
    }
    await expect(watched(() => {}, dieAfterFirstPage).downgrade(newer, { migrations: 0 })).rejects.toThrow("killed")
    await db.indexed(rows({ unique: ["a"], index: ["c"], migrations }))
    await db.downgrade(newer, { migrations: 0 })
    expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
  })

  test("a downgrade is killed, and an upgrade keeps the index that only the older program declares", async () => {
    const newer = rows({ migrations: [reversal] })
    await db.upgrade(newer)
    // Store all rows in the new form, by way of values that no row has.
    await db.in(newer).putMany(Array.from({ length: 300 }, (_, id) => [id, { a: 1_000 + id }]))
    await db.in(newer).putMany(Array.from({ length: 300 }, (_, id) => [id, { a: id }]))
    let steps = 0
    const dieAfterFirstPage = async () => {
      if ((await shape()).adding[0]?.state === "deletes" && ++steps > 1) throw new Error("killed")
    }
    await expect(watched(() => {}, dieAfterFirstPage).downgrade(newer, { migrations: 0 })).rejects.toThrow("killed")
    await db.upgrade(newer)
    expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
    expect(await db.checkIndexes(newer)).toMatchObject({ entries: 300, faults: 0 })
  })

  test("a failed rebuild is reported, and the index stays in force until it is repeated", async () => {
    const newer = rows({ unique: ["a"], migrations: [reversal.up] })
    const plantDuplicate = async ({ adding }) => {
      if (adding[0]?.state !== "deletes" || (await db.in(newer).get(-1))) return
      await world.store.transaction(async (txn) => {
        const row = await txn.get(rowKeyOf("rows", packKey([7])))
        txn.put(rowKeyOf("rows", packKey([-1])), row)
      })
    }
    expect(await reasonOf(watched(plantDuplicate).indexed(newer))).toBe("taken")
    expect(await shape()).toMatchObject({ suspended: ["a"] })
    expect(await reasonOf(world.process().in(newer).insert(-2, { a: 5 }))).toBe("taken")
    await db.in(newer).delete(-1)
    await db.indexed(newer)
    expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
  })
})

test("the background work of a write suspends no index", async () => {
  await db.in(first).putMany([0, 1, 2].map((id) => [id, { a: id }]))
  const newer = rows({ unique: ["a"], migrations: [({ a }) => ({ a: a + 1 })] })
  const ended = Promise.withResolvers()
  await world
    .process({ onEvent: ({ type }) => ended.resolve(type) })
    .in(newer)
    .put(9, { a: 9 })
  expect(await ended.promise).toBe("index-refused")
  expect(await shape()).toMatchObject({ unique: ["a"], adding: [] })
  await db.indexed(newer)
  expect(await db.in(newer).getBy("a", 1)).toEqual([[0], { a: 1 }])
})

test("checkReferences suspends no index", async () => {
  await db.in(first).putMany([0, 1, 2].map((id) => [id, { a: id }]))
  const newer = rows({ unique: ["a"], migrations: [({ a }) => ({ a: a + 1 })] })
  const suspended = []
  const checking = watched((now) => suspended.push(...(now.suspended ?? []))).checkReferences(newer)
  expect([await reasonOf(checking), suspended]).toEqual(["taken", []])
  await db.indexed(newer)
  expect(await db.checkReferences(newer)).toMatchObject({ missing: 0 })
})

describe("a unique field that a pending migration does not list", () => {
  const fill = (count: number) =>
    db.in(first).putMany(Array.from({ length: count }, (_, id) => [id, { a: id % 100 === 7 ? `V${id}` : `v${id}` }]))
  const insert = (key, a, from = db) => reasonOf(from.in(folded).insert(key, { a }))

  test.each([300, 1_200])(
    "makes a write read no other row of %d, and no write conflict with another",
    async (count) => {
      await fill(count)
      const others = []
      const up = (row) => {
        if (!row.a?.startsWith("new") && row.a !== undefined) others.push(row.a)
        return fold.up(row)
      }
      const newer = rows({ unique: ["a"], migrations: [{ ...fold, up }] })
      const write = (id) => db.transaction((tx) => tx.in(newer).insert(-id, { a: `new${id}` }), { attempts: 1 })
      await Promise.all([1, 2, 3, 4].map(write))
      expect(others).toHaveLength(count)
      await Promise.all([5, 6, 7, 8].map(write))
      expect(others).toHaveLength(count)
    }
  )

  test("is scanned once although each call creates its definition anew", async () => {
    await fill(300)
    let others = 0
    const up = (row) => {
      if (row.a?.startsWith("v")) others++
      return fold.up(row)
    }
    const table = () => db.in(rows({ unique: ["a"], migrations: [{ ...fold, up }] }))
    await table().insert(-1, { a: "new" })
    others = 0
    await table().insert(-2, { a: "newer" })
    expect(others).toBe(0)
    expect(await reasonOf(table().insert(-3, { a: "v207" }))).toBe("taken")
  })

  test("is scanned again for a definition with another migration", async () => {
    await fill(300)
    const unchanged = mapping(String, String)
    await db.in(rows({ unique: ["a"], migrations: [unchanged] })).insert(-1, { a: "x" })
    expect(
      await reasonOf(db.in(rows({ unique: ["a"], migrations: [unchanged, fold] })).insert(-2, { a: "v207" }))
    ).toBe("taken")
  })

  test("makes two writes of a value conflict although their old forms differ", async () => {
    const up = (row) => ({ ...row, a: row.a?.toLowerCase() })
    const down = (row) => ({ ...row, a: row.isLoud ? row.a.toUpperCase() : row.a })
    const newer = rows({ unique: ["a"], migrations: [{ up, down }] })
    await fill(3)
    const finish = await begin(newer, (table) => table.insert(-1, { a: "x", isLoud: true }))
    await db.in(newer).insert(-2, { a: "x", isLoud: false })
    expect(await reasonOf(finish())).toBe("taken")
  })

  test("is checked against an irregular row that the process has copied after its scan", async () => {
    await fill(300)
    await db.in(first).put(-1, { a: "ADA" })
    await db.transaction(async (before) => {
      await before.in(first).get(-1)
      const other = world.process().in(folded)
      await other.delete(-1)
      await other.copyFrom(before.in(first))
      expect(await reasonOf(other.insert(-2, { a: "ada" }))).toBe("taken")
    })
  })

  test("is checked against an irregular row to which the process has given another value", async () => {
    const unique = [["team", "a"]]
    const up = (row) => ({ ...row, a: row.a.toLowerCase() })
    const [older, newer] = [rows({ unique }), rows({ unique, migrations: [{ up, down: (row) => row }] })]
    await db.in(older).putMany(Array.from({ length: 300 }, (_, id) => [id, { team: 1, a: `V${id}` }]))
    await db.in(newer).patch(7, { team: 2 })
    expect(await reasonOf(db.in(newer).insert(-1, { team: 2, a: "v7" }))).toBe("taken")
    expect(await reasonOf(db.in(newer).insert(-1, { team: 1, a: "v7" }))).toBe("done")
  })

  test("is checked against an irregular row whose update has read all rows for another field", async () => {
    const unique = [["team", "a"]]
    const migrations = [{ up: (row) => ({ ...row, a: row.a.toLowerCase() }), down: (row) => row }]
    const newer = db.in(rows({ unique: [...unique, "code"], migrations }))
    await db.in(rows({ unique })).putMany(Array.from({ length: 300 }, (_, id) => [id, { team: 1, a: `V${id}` }]))
    await newer.insert(-2, { team: 9, a: "x" })
    await newer.patch(7, { team: 2, code: "c" })
    expect(await reasonOf(newer.insert(-1, { team: 2, a: "v7" }))).toBe("taken")
  })

  test("is checked against an irregular row whose update was still open when another write began the scan", async () => {
    const unique = [["team", "a"]]
    const migrations = [{ up: (row) => ({ ...row, a: row.a.toLowerCase() }), down: (row) => row }]
    const newer = rows({ unique: [...unique, "code"], migrations })
    await db.in(rows({ unique })).putMany(Array.from({ length: 300 }, (_, id) => [id, { team: 1, a: `V${id}` }]))
    const [patched, inserted] = [Promise.withResolvers(), Promise.withResolvers()]
    const update = db.transaction(async (tx) => {
      patched.resolve(await tx.in(newer).patch(7, { team: 2, code: "c" }))
      await inserted.promise
    })
    await patched.promise
    inserted.resolve(await db.in(newer).insert(-2, { team: 9, a: "x" }))
    await update
    expect(await reasonOf(db.in(newer).insert(-1, { team: 2, a: "v7" }))).toBe("taken")
  })

  test("is folded in a large collection", async () => {
    await fill(300)
    expect([await insert(-1, "v207"), await insert(-1, "v208")]).toEqual(["taken", "taken"])
    await db.in(first).put(207, { a: "other" })
    const both = await Promise.all([insert(-1, "v207"), insert(-2, "v207", world.process())])
    expect(both.sort()).toEqual(["done", "taken"])
  })

  test("sees a later irregular value of the older program at once in a small collection", async () => {
    await fill(200)
    await insert(-1, "y")
    await db.in(first).put(-2, { a: "X" })
    expect(await insert(-3, "x")).toBe("taken")
  })

  test("sees it in a large collection after indexed, and upgrade refuses a duplicate from before", async () => {
    await fill(300)
    await insert(-1, "z")
    await db.in(first).putMany(["X", "Y"].map((a) => [a.charCodeAt(0) + 1_000, { a }]))
    expect(await insert(-2, "y")).toBe("done")
    await db.indexed(folded)
    expect(await insert(-3, "x")).toBe("taken")
    expect(await reasonOf(db.upgrade(folded))).toBe("taken")
  })

  test("sees it in a large collection when an upgrade has locked the older program out", async () => {
    await fill(300)
    const older = world.process().in(first)
    let steps = 0
    let outcome: string | undefined
    const step = async ({ downgradingTo }) => {
      if (downgradingTo === undefined) return
      if (++steps > 1) outcome ??= await insert(-3, "x")
      else await insert(-1, "y").then(() => older.put(-2, { a: "X" }))
    }
    await watched(step, async () => void (await reasonOf(older.delete(-9)))).upgrade(folded)
    expect(outcome).toBe("taken")
  })

  test("is not looked up in an index that has the value by chance", async () => {
    await db.in(first).putMany(Array.from({ length: 300 }, (_, id) => [id, { a: id, c: id }]))
    const table = db.in(rows({ unique: ["d"], migrations: [{ ...rename("c", "d"), renames: {} }] }))
    await table.insert(-1, { a: 500, d: 500 })
    await table.insert(-2, { a: 501, d: 600 })
    expect(await reasonOf(table.insert(-3, { a: 600, d: 600 }))).toBe("taken")
  })

  test("is reported once, and so is a failure of the scan, which is then resumed", async () => {
    await fill(300)
    const events = []
    let isBroken = false
    const snapshot = () => {
      const real = world.store.snapshot()
      const scan = () => {
        throw new Error("unreadable")
      }
      return isBroken ? { ...real, scan } : real
    }
    const own = world.process({ onEvent: (event) => events.push(event) }, { snapshot })
    isBroken = true
    expect([await insert(-1, "x", own), await insert(-2, "v8", own)]).toEqual(["done", "taken"])
    isBroken = false
    await world.clock.pause(11_000)
    expect(await insert(-2, "v207", own)).toBe("taken")
    expect(events.map(({ type }) => type)).toEqual(["index-unused", "failed"])
    expect(events[0].message).toContain("name it in keeps or renames")
  })
})
