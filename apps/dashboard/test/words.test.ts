import { expect, test } from "bun:test"
import { codeSpans } from "../src/page/parts/codeSpans.ts"
import { keepsText } from "../src/page/parts/words.ts"

test("the line of a healthy cluster is right for one store too", () => {
  expect(keepsText(1, 1, 1)).toBe("1 store keeps 1 region, with 1 replica.")
  expect(keepsText(3, 12, 3)).toBe("3 stores keep 12 regions, with 3 replicas of each.")
})

test("pairs of backticks mark code, and an unpaired backtick stays as text", () => {
  expect(codeSpans("`ctl keep-store 2` cancels it, as does `a <b>`. One ` stays")).toEqual([
    { text: "ctl keep-store 2", isCode: true },
    { text: " cancels it, as does ", isCode: false },
    { text: "a <b>", isCode: true },
    { text: ". One ` stays", isCode: false }
  ])
})
