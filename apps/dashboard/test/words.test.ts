import { expect, test } from "bun:test"
import { keepsText } from "../src/page/parts/words.ts"

test("the line of a healthy cluster is right for one store too", () => {
  expect(keepsText(1, 1, 1)).toBe("1 store keeps 1 region, with 1 replica.")
  expect(keepsText(3, 12, 3)).toBe("3 stores keep 12 regions, with 3 replicas of each.")
})
