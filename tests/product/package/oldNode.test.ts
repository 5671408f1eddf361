import { expect, test } from "bun:test"
import { whyNodeIsTooOld } from "@reefkv/database"
import { engines } from "../../../package.json"
import { refuseNode } from "../../../packages/reefkv/git/runtime.js"

test.each(["20.20.2", "22.23.3", "24.21.0", "25.9.0", "26.0.0", "26.15.1", "100.0.0"])(
  "Node %s is refused exactly if `engines` excludes it",
  (node) => expect(whyNodeIsTooOld({ node }) === undefined).toBe(Bun.semver.satisfies(node, engines.node))
)

test("Bun and Deno are accepted, whichever version of Node they report", () => {
  expect(whyNodeIsTooOld({ node: "22.0.0", bun: "1.5.0" })).toBeUndefined()
  expect(whyNodeIsTooOld({ node: "22.0.0", deno: "2.9.10" })).toBeUndefined()
})

test("a Node that cannot load the package gets the same message", () => {
  expect(refuseNode).toThrow(new Error(whyNodeIsTooOld({ node: "20.0.0" }).replace("20.0.0", process.versions.node)))
})
