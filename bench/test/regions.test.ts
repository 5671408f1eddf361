import { expect, test } from "bun:test"
import { rowsOf } from "../src/regions/comparison.ts"
import { longestWrite } from "../src/regions/longestWrite.ts"

test("a figure is compared with TiKV's median of the same figure", () => {
  const samples = (figure: string, system: string, ...values: Array<number>) =>
    values.map((value) => ({ figure, system, value }))
  const rows = rowsOf([...samples("a", "tikv", 1, 2, 9), ...samples("a", "sqlite", 6), ...samples("b", "sqlite", 1)])
  expect(rows.map(({ max, ratioToTikv }) => [max, ratioToTikv])).toEqual([
    [9, undefined],
    [6, 3],
    [1, undefined]
  ])
})

test("a write that fails after the split has ended fails the measurement", async () => {
  const write = () => new Promise((_, reject) => setImmediate(() => reject(new Error("no leader"))))
  expect(await longestWrite(write, async () => {}).catch(String)).toBe("Error: no leader")
})
