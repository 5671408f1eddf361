import { expect, test } from "bun:test"
import { codeSpans } from "../src/page/parts/codeSpans.ts"
import { bytes, traffic } from "../src/page/parts/format.ts"
import { balancerText, keepsText } from "../src/page/parts/words.ts"

test("the line of a healthy cluster is right for one store too", () => {
  expect(keepsText(1, 1, 1)).toBe("1 store keeps 1 region, with 1 replica.")
  expect(keepsText(3, 12, 3)).toBe("3 stores keep 12 regions, with 3 replicas of each.")
})

test("sizes have binary units", () => {
  expect([999, 1_536, 2 ** 20, 70 * 2 ** 30].map(bytes)).toEqual(["999 B", "1.5 KiB", "1.0 MiB", "70 GiB"])
})

test("a rate that is shown as 1 has the singular", () => {
  expect(traffic(1.4, 1.5)).toBe("1 read/s, 2 writes/s.")
  expect(traffic(0, 0.2)).toBe("<1 write/s.")
})

test("a balancer that is not needed is not called paused", () => {
  const textOf = (name: string) => balancerText({ name, paused: true, idleBecause: "has not run yet" })
  expect(textOf("evict-leader")).toBe("runs only when a store must give up its leaders")
  expect(textOf("balance-leader")).toBe("paused")
})

test("pairs of backticks mark code, and an unpaired backtick stays as text", () => {
  expect(codeSpans("`ctl keep-store 2` cancels it, as does `a <b>`. One ` stays")).toEqual([
    { text: "ctl keep-store 2", isCode: true },
    { text: " cancels it, as does ", isCode: false },
    { text: "a <b>", isCode: true },
    { text: ". One ` stays", isCode: false }
  ])
})
