import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { chartPath, pagePath, tikvChart } from "../src/tikvChart.ts"

const pageWith = (row: string) => `Text.\n\n| calls a second | TiKV | ReefKV |\n| --- | --- | --- |\n${row}\n\nText.`

test("the chart in the manual shows the figures of its table", () => {
  const hint = "run `bun bench/src/tikvChart.ts`"
  expect(readFileSync(chartPath, "utf8"), hint).toBe(tikvChart(readFileSync(pagePath, "utf8")))
})

test("the length of a bar is proportional to its figure", () => {
  const bars = tikvChart(pageWith("| reads | 2,000 | 500 |")).matchAll(/width="([\d.]+)"[^>]*><text[^>]*>([\d,]+)</g)
  expect([...bars].map(([, width, text]) => [Number(width), text])).toEqual([
    [510, "2,000"],
    [127.5, "500"]
  ])
})

test("a cell with several figures is refused", () => {
  expect(() => tikvChart(pageWith("| reads | 2,000; 18 | 500 |"))).toThrow('one whole number, got "2,000; 18"')
})
