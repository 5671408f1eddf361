/** Once the index that `explain` advises exists, each page reads a bounded number of rows, and no index is missing. */
import { expect, test } from "bun:test"
import { ciOrHunt } from "../../../../../scripts/sample.ts"
import { seedOr } from "../../../../../scripts/testSeed.ts"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

let state = seedOr(1)
const random = (n) => {
  state = (state * 48_271) % 2_147_483_647
  return state % n
}
const pick = (values) => values[random(values.length)]
const shuffled = (values) =>
  values
    .map((value) => [random(1_000), value])
    .sort(([a], [b]) => a - b)
    .map(([, value]) => value)

const rowCount = 1_000
const limit = 3
const rows = Array.from({ length: rowCount }, (_, id) => {
  const [status, team, rank] = [random(2), random(2), random(2)]
  return { org: 0, id, status, team, tags: [random(2), random(2)], rank, at: random(100_000) }
})

const newQuery = () => {
  const [equals, anyOf] = [random(2) === 0 ? { org: 0 } : {}, {}]
  for (const field of shuffled(["status", "team", "tags[]"]).slice(0, pick([1, 1, 2, 2, 3]))) {
    if (random(3) === 0) equals[field] = random(2)
    else anyOf[field] = [0, 1]
  }
  const terms = pick([[], ["at"], ["at"], ["rank", "at"], ["rank", "at"], ["status", "at"]])
  const sort = terms.map((on) => ({ on, reverse: random(2) === 0 }))
  const from = terms[0] === "at" && random(2) === 0 ? { at: 20_000 } : {}
  return { equals, options: { anyOf, from, sort, limit } }
}

test.each(Array.from({ length: ciOrHunt(6, 100) }, (_, i) => i))("query %d", async () => {
  const { equals, options } = newQuery()
  const fields = shuffled([...new Set([...Object.keys(equals), ...Object.keys(options.anyOf)])])
  // These indexes serve a part of the query, and compete with the advised one.
  const nearly = [...new Set([...fields, options.sort[0]?.on ?? "rank"])]
  const index = pick([[], [fields[0]], ["at"], [nearly]])
  await using world = await virtualStore()
  let rowsRead = 0
  const db = world.process({ slowMs: 0, onEvent: (event) => (rowsRead = event.rowsRead) })
  const definitionOf = (name, index) =>
    collection(name, { key: [Number, Number], keyFields: ["org", "id"], value: unchecked(), index })
  const { missingIndex } = await db.in(definitionOf("before", index)).find(equals, options).explain()
  const label = Bun.inspect({ equals, options, index, missingIndex }, { compact: true, depth: 4 })
  const advised = definitionOf("after", missingIndex === undefined ? index : [...index, missingIndex])
  await db.in(advised).load(rows)
  expect((await db.in(advised).find(equals, options).explain()).missingIndex, label).toBeUndefined()

  // Each range can read a buffer of ties before it turns to the other direction.
  const ranges = 2 ** Object.keys(options.anyOf).length
  const isMixed = options.sort.some(({ reverse }) => reverse !== options.sort[0].reverse)
  const rowsMax = isMixed ? Math.min(ranges * 140, 0.6 * rowCount) : ranges * 4 * (limit + 2)
  for (const view of [(read) => read(db), (read) => db.transaction(read)]) {
    const { cursor } = await db
      .in(advised)
      .find(equals, { ...options, offset: 50 })
      .page()
    for (const from of [undefined, cursor]) {
      const page = await view((reader) =>
        reader
          .in(advised)
          .find(equals, { ...options, cursor: from })
          .page()
      )
      expect(page.rows, label).toHaveLength(limit)
      expect(rowsRead, label).toBeLessThanOrEqual(rowsMax)
    }
  }
})
