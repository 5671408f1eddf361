/** Orders of events that could leave an orphan, and that random programs rarely reach. */
import { expect, spyOn, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

const plain = { key: [Number], value: unchecked<Record<string, unknown>>() }
const teams = collection("teams", plain)
const define = (options = {}) => collection("members", { ...plain, index: ["team"], ...options })
const references = [{ on: "team", to: teams }]
const [bare, members] = [define(), define({ references })]
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => "done",
    (error) => error.reason ?? error
  )

for (const isolation of ["snapshot", "serializable"]) {
  test.each(["neither", "parent", "child"])(
    `a ${isolation} delete that outlasts the first lease is checked; outdated shape: %s`,
    async (outdated) => {
      await using world = await virtualStore()
      const [db, script] = [world.process(), world.process()]
      await db.in(teams).put(1, {})
      if (outdated !== "neither") await script.in(outdated === "parent" ? teams : bare).put(9, {})
      await db.in(members).put(2, {})
      const deleting = script.transaction(
        async (tx) => {
          await tx.in(teams).delete(1)
          await world.clock.pause(300)
          await db.in(members).put(1, { team: 1 })
        },
        { isolation }
      )
      expect(await outcomeOf(deleting)).toBe("has-children")
    }
  )

  test.each(["delete", "expire"])(
    `a ${isolation} %s loses the race about a child that expires meanwhile`,
    async (loser) => {
      // The deletion of expired rows starts after a random pause, and must not come first.
      using _random = spyOn(Math, "random").mockReturnValue(0.99)
      await using world = await virtualStore()
      const [db, script] = [world.process(), world.process()]
      await db.in(teams).put(1, {})
      await db.in(members).put(1, { team: 1 }, { ttl: "500ms" })
      const slowly = (one, call, ms: number) =>
        outcomeOf(one.transaction((tx) => call(tx).then(() => world.clock.pause(ms)), { isolation }))
      const keeping = slowly(db, (tx) => tx.in(members).expire(1, null), 800)
      await world.clock.pause(600)
      const deleted = await slowly(script, (tx) => tx.in(teams).delete(1), loser === "delete" ? 400 : 0)
      expect(await keeping).toBe("done")
      // A serializable transaction cannot commit after the expiry of a row that it has read.
      const isKept = loser === "delete" && isolation === "snapshot"
      expect(deleted).toBe(isKept ? "has-children" : "done")
      expect(await db.in(members).count()).toBe(isKept ? 1 : 0)
    }
  )
}

const renumbered = define({ references, migrations: [(row) => ({ team: row.team + 100 })] })

test("a value from before a migration of the field does not count as an unchanged reference", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(teams).put(105, {})
  await db.in(bare).put(1, { team: 5 })
  expect(await outcomeOf(db.in(renumbered).put(1, { team: 5 }))).toBe("missing-parent")
})

test("an old orphan cannot name its missing parent in a second reference", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(bare).put(1, { team: 5 })
  const both = define({ index: ["team", "former"], references: [...references, { on: "former", to: teams }] })
  expect(await outcomeOf(db.in(both).patch(1, { former: 5 }))).toBe("missing-parent")
})

test("a living parent with a TTL from before the reference cannot be deleted before its children", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(teams).put(1, {}, { ttl: "1h" })
  await db.in(bare).put(1, { team: 1 })
  await db.checkReferences(members)
  expect(await outcomeOf(db.in(teams).delete(1))).toBe("has-children")
  expect(await outcomeOf(db.in(teams).clear())).toBe("has-children")
})

test("an old orphan does not stop the backfill after a migration of another field", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(bare).put(1, { team: 5 })
  await db.checkReferences(members)
  const ranked = define({ references, index: ["team", "rank"], migrations: [(row) => ({ ...row, rank: 1 })] })
  expect(await db.checkReferences(ranked)).toMatchObject({ missing: 1 })
  expect(await db.checkIndexes(ranked)).toMatchObject({ faults: 0 })
})

test("a slow delete notices a second reference, which changes only the shape of the child", async () => {
  await using world = await virtualStore()
  const [db, script] = [world.process(), world.process()]
  const index = ["team", "former"]
  const both = define({ index, references: index.map((on) => ({ on, to: teams })) })
  await db.in(teams).put(1, {})
  await db.in(define({ index, references })).put(1, {})
  const deleting = script.transaction(async (tx) => {
    await tx.in(teams).delete(1)
    await db.checkReferences(both)
    await db.in(both).put(1, { former: 1 })
  })
  expect(await outcomeOf(deleting)).toBe("has-children")
})

test("a serializable transaction that catches missing-parent depends on the absence", async () => {
  await using world = await virtualStore()
  const [db, other] = [world.process(), world.process()]
  await db.in(members).put(1, {})
  const body = async (tx) => {
    const result = await outcomeOf(tx.in(members).put(2, { team: 1 }))
    if (result === "missing-parent") await other.in(teams).put(1, {})
    await tx.in(members).put(3, {})
    return result
  }
  expect(await db.transaction(body, { isolation: "serializable" })).toBe("done")
})

const idsBelow = (length: number) => Array.from({ length }, (_, id) => id)
const inMany = (options = {}) => define({ index: ["all[]"], references: [{ on: "all[]", to: teams }], ...options })

test("the checks reach the rows on both sides of a batch boundary", async () => {
  await using world = await virtualStore()
  const db = world.process()
  const table = db.in(inMany())
  await db.in(teams).putMany(idsBelow(128).map((id) => [id, {}]))
  expect(await outcomeOf(table.put(1, { all: idsBelow(129) }))).toBe("missing-parent")
  for (const id of [31, 32]) {
    await table.put(1, { all: [id] })
    expect(await outcomeOf(db.in(teams).deleteMany(idsBelow(33)))).toBe("has-children")
  }
})

test("checkReferences counts all missing parents, and lists the first 1,000", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(inMany({ references: [] })).putMany([1, 2].map((id) => [id, { all: idsBelow(501) }]))
  const { missing, orphans } = await db.checkReferences(inMany())
  expect([missing, orphans.length]).toEqual([1_002, 1_000])
})

test("a reference is not stored if its parent is stored with other key types", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(collection("teams", { ...plain, key: [String] })).put("a", {})
  expect(await outcomeOf(db.in(members).put(1, {}))).toBe("other-shape")
  expect(await outcomeOf(db.in(bare).put(1, { team: 1 }))).toBe("done")
})
