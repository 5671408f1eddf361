import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { ratiosSvg } from "../src/plot.ts"
import { chartPath, pagePath, ratioChart, ratiosOf } from "../src/ratioChart.ts"

const pageWith = (...rows: Array<string>) =>
  `| calls of another kind | TiKV |\n\n| calls | TiKV | ReefKV on SQLite | ReefKV on RocksDB |\n| --- | --- | --- | --- |\n${rows.join("\n")}\n\nText.`
const comparing = (...rows: Array<string>) => ({ label: "", table: "calls", peer: "TiKV", rows })

test("the picture in the manual shows the figures of its tables", () => {
  const hint = "run `bun bench/src/ratioChart.ts`"
  expect(readFileSync(chartPath, "utf8"), hint).toBe(ratioChart(readFileSync(pagePath, "utf8")))
})

test("a higher rate and a shorter time both count as faster", () => {
  const page = pageWith(
    "| reads | 2,000 | 500 | 1 |",
    "| get | 1.5 ms | 500 µs | 1 s |",
    "| scan | 250 ms | 1 s | 1 s |"
  )
  const ratios = ratiosOf(page, comparing("reads", "get", "scan"))
  expect(ratios).toEqual([0.25, expect.closeTo(3), 0.25])
})

test("a missing row and a cell with several figures are refused", () => {
  const page = pageWith("| reads | 2,000; 18 | 500 | 1 |")
  expect(() => ratiosOf(page, comparing("reads"))).toThrow('one time or one rate, got "2,000; 18"')
  expect(() => ratiosOf(page, comparing("scans"))).toThrow('no table "calls" with "scans" for ReefKV')
})

test("equal factors give equally long bars on opposite sides of the axis", () => {
  const bars = [4, 0.25, 1.01].map((ratio) => ({ label: "a", ratio }))
  const drawn = ratiosSvg("", [{ label: "", bars }]).matchAll(/x="([\d.]+)" y="\d+" width="([\d.]+)".*>(.+)<\/text>/g)
  expect([...drawn].map(([, x, width, text]) => [Number(x), Number(width), text])).toEqual([
    [640, 88, "4 times as fast"],
    [552, 88, "4 times as slow"],
    [640, 0.6, "as fast"]
  ])
})
