/** The bounds on what a sort and a grouping keep, at their real sizes. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { scaled } from "../../../../node/src/testing/deadlines.ts"
import { collection, type Database, type LiveTable, open, unchecked } from "../../../../reefkv/src/index.ts"

const size = 100_001
const timeoutMs = scaled(120_000)
const tooLarge = (message: string) => ({ code: "too-large", message: expect.stringContaining(message) })
const rejection = (promise) => promise.then(expect.unreachable, (error) => error)

let db: Database
let table: LiveTable<[number], unknown, unknown, string>
beforeAll(async () => {
  db = await open()
  table = db.in(collection("rows", { key: [Number], value: unchecked() }))
  await table.load(Array.from({ length: size }, (_, id) => [id, { id, n: (id * 7_919) % size }]))
}, timeoutMs)
afterAll(() => db.close())

/** Also counts the turns of the event loop after `onRow` was called for the last row. */
const withTurns = async (run) => {
  let [rows, turns] = [0, 0]
  const turn = () => {
    turns += 1
    timer = setImmediate(turn)
  }
  let timer: ReturnType<typeof setImmediate>
  const answer = await run(() => {
    if (++rows === size) timer = setImmediate(turn)
  })
  clearImmediate(timer)
  return { answer, turns }
}

test(
  "a sort keeps 100,000 rows, and lets the event loop run while it orders them",
  async () => {
    const all = await withTurns(async (onRow) => {
      for await (const [, row] of table.list({ sort: [({ n }) => onRow() ?? n], limit: size - 1 })) return row.n
    })
    expect([all.answer, all.turns > 100]).toEqual([0, true])
    for (const options of [{}, { offset: 1, limit: size - 1 }])
      expect(await rejection(table.list({ sort: ["n"], ...options }).keys())).toMatchObject(tooLarge("100000 rows"))
    expect((await table.list({ sort: ["n"] }).first())[1].n).toBe(0)
    expect((await table.list({ sort: ["n"], from: 1 }).values()).every(({ n }, i) => n === i + 1)).toBe(true)
  },
  timeoutMs
)

test(
  "a grouping keeps 100,000 groups, and lets the event loop run while it orders them",
  async () => {
    const { answer, turns } = await withTurns((onRow) => table.list().groupBy(({ n }) => onRow() ?? { n: n || 1 }))
    expect([answer.length, answer.every(({ n }, i) => n === i + 1), turns > 100]).toEqual([size - 1, true, true])
    expect(await rejection(table.list().groupBy(({ n }) => ({ n })))).toMatchObject(tooLarge("100000 groups"))
  },
  timeoutMs
)

test(
  "the bound of 64 MiB applies to the answer, and not to rows that later ones replace",
  async () => {
    const large = (id: number) => new Uint8Array(2 ** 20).fill(255 - id)
    const sort = [({ id }) => (id < 80 ? large(id) : null)]
    const ids = async (to: number, limit: number) => (await table.list({ to, sort, limit }).keys()).flat()
    expect((await ids(200, 123)).slice(-4)).toEqual([199, 79, 78, 77])
    expect(await rejection(ids(100, 90))).toMatchObject(tooLarge("64 MiB"))
    // Small rows that sort later must not take the places of the rows that did not fit.
    const smallLast = table.list({ to: 200, sort: [({ id }) => (id < 80 ? large(id) : true)], limit: 90 })
    expect(await rejection(smallLast.keys())).toMatchObject(tooLarge("64 MiB"))
    const list = table.list({ to: 80 })
    expect(await rejection(list.groupBy(({ id }) => ({ id: large(id) })))).toMatchObject(tooLarge("64 MiB"))
    const min = { least: ({ id }) => large(id) }
    expect(await rejection(list.groupBy(({ id }) => ({ id }), { min }))).toMatchObject(tooLarge("64 MiB"))
    expect((await list.groupBy(() => ({}), { min }))[0].least[0]).toBe(255 - 79)
  },
  timeoutMs
)
