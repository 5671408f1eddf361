/** The order in which the functions of a total get the rows of a `find` with `sort`. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

const scores = collection("scores", { key: [Number], keyFields: ["id"], value: unchecked(), index: ["points", "team"] })
const range = (length) => Array.from({ length }, (_, i) => i)
const score = (id) => ({ id, points: (id * 7) % 31, team: id % 2, age: -id })

const summedIds = async (list) => {
  const ids = []
  await list.sum(({ id }) => ids.push(id))
  return ids
}

test("a total has the order of list, whatever the plan", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(scores).createMany(range(160).map(score))
  const check = async (view) => {
    for (const sort of [[], ["points"], [{ on: "team", reverse: true }], ["team", "age"], [({ age }) => age]]) {
      for (const below of [undefined, 9]) {
        const expected = await summedIds(view.in(scores).list({ sort, where: ({ points }) => points < (below ?? 31) }))
        const found = view.in(scores).find({}, { sort, to: { points: below } })
        expect(await summedIds(found)).toEqual(expected)
        const grouped = []
        await found.groupBy(({ id }) => ({ half: grouped.push(id) > 80 }))
        expect(grouped).toEqual(expected)
      }
    }
  }
  await check(db)
  await db.transaction(check)
})

test("rows that are too large to keep are read again", async () => {
  await using world = await virtualStore()
  const table = world.process().in(scores)
  for (const id of range(18)) await table.create({ ...score(id), photo: new Uint8Array(2 ** 20) })
  expect(await summedIds(table.find({}, { sort: ["age"] }))).toEqual(range(18).reverse())
})

test("beyond the limits of a sort, a total gets each row once, and in order if an index has it", async () => {
  await using world = await virtualStore()
  const table = world.process().in(scores)
  await table.createMany(range(300).map((id) => ({ id, points: -id })))
  const long = new Uint8Array(2 ** 20)
  const idsBy = (sort, seen = new Set()) =>
    summedIds(table.find({}, { sort, where: ({ id }) => !seen.has(id) && seen.add(id) }))
  expect(await idsBy([({ id }) => (id < 70 ? long : null)])).toEqual(range(300))
  expect(await idsBy(["points", "id", ({ id }) => (id < 70 ? long : null)])).toEqual(range(300).reverse())
})

test("a total answers if its sort values have no order, and rejects if its sort function throws", async () => {
  await using world = await virtualStore()
  const table = world.process().in(scores)
  await table.createMany(range(5).map((id) => ({ ...score(id), prize: id === 2 ? [{ rank: 1 }] : null })))
  for (const sort of [["prize"], ["prize.rank"], ["team", "prize"], [({ prize }) => prize]])
    expect((await summedIds(table.find({}, { sort }))).sort()).toEqual(range(5))
  const failing = summedIds(table.find({}, { sort: [({ prize }) => prize.length] }))
  expect(await failing.catch((error) => error)).toMatchObject({ reason: "invalid-value", key: [0] })
})

test("a total that walks the keys or an index ignores the sort values after the key", async () => {
  await using world = await virtualStore()
  const table = world.process().in(scores)
  await table.createMany(range(5).map((id) => ({ ...score(id), prize: {} })))
  expect(await summedIds(table.find({}, { sort: ["id", "prize"] }))).toEqual(range(5))
  const sort = ["team", { on: "id", reverse: true }, "prize"]
  expect(await summedIds(table.find({ team: 0 }, { sort }))).toEqual([4, 2, 0])
})
