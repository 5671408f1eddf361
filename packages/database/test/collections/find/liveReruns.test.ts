/** A live `find` reads a larger source only after needless reruns that have cost as much. */
import { afterAll, beforeAll, expect, mock, spyOn, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { Replanner } from "../../../src/collections/find/Replanner.ts"

const key = { key: [String, Number], keyFields: ["tenant", "id"] }
const tickets = collection("tickets", { ...key, value: unchecked(), index: ["due"] })

let world: VirtualStore
let db: Database
let edits = 0

beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
  const rows = Array.from({ length: 3_000 }, (_, id) => ({ tenant: "a", id, ...(id === 0 && { due: 1 }) }))
  await db.in(tickets).createMany([...rows, { tenant: "b", id: 0, due: 1 }])
})
afterAll(() => {
  mock.restore()
  return world.close()
})

test("a few needless reruns keep the cheap plan, many lead to the quiet one, and a new result ends that", async () => {
  const allows = spyOn(Replanner.prototype, "allows")
  const counts = { runs: 0 }
  const query = (view) => {
    counts.runs++
    return view
      .in(tickets)
      .find({ tenant: "a" }, { from: { due: 0 } })
      .toArray()
  }
  const results = db.live(query)[Symbol.asyncIterator]()
  await results.next()
  let next = results.next()
  const edit = async (tenant: string) => {
    await db.in(tickets).patch([tenant, 0], { due: ++edits + 1 })
    await world.clock.pause(1_000)
  }
  const planOfUpdate = async () => {
    await edit("a")
    expect((await next).value).toMatchObject([[["a", 0], { due: edits + 1 }]])
    next = results.next()
    return (await allows.mock.results.at(-1).value) ? "cheap" : "large"
  }

  await edit("b")
  await edit("b")
  expect([await planOfUpdate(), await planOfUpdate()]).toEqual(["cheap", "cheap"])

  const before = counts.runs
  for (let i = 0; i < 12; i++) await edit("b")
  expect(counts.runs - before).toBeLessThanOrEqual(6)
  expect(await allows.mock.results.at(-1).value).toBe(false)

  expect(await planOfUpdate()).toBe("cheap")
  await results.return()
})
