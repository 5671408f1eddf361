/** See compare.ts. */
import { test } from "bun:test"
import { inPart } from "../../../scripts/hunt/part.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { checkoutOf, hasCommit, previousRelease } from "../releases/checkout.ts"
import { compareUnderFaults, type Step } from "./compare.ts"

const { commit, version } = previousRelease
const everywhere: ReadonlyArray<Step> = ["kill-server", "kill-server", "kill-writer", "deploy", "upgrade-and-downgrade"]
const onNodes: ReadonlyArray<Step> = [...everywhere, "split", "split", "older-directories"]
const places = { "in a shared directory": 0, "on one node": 1, "on three nodes": 3 }
const runs = Object.entries(places).flatMap(([place, nodes]) => [false, true].map((isOld) => ({ place, nodes, isOld })))

for (const { isOld, nodes, place } of inPart(runs)) {
  test.skipIf(isOld && !hasCommit(commit))(
    `SQL equals list ${place}${isOld ? ` of ${version}` : ""}`,
    async () => {
      const servers = isOld ? { checkout: await checkoutOf(commit) } : {}
      await compareUnderFaults({
        seed: seedOr(1),
        nodes,
        ...servers,
        rounds: 2,
        steps: nodes === 0 ? everywhere : onNodes
      })
    },
    1_800_000
  )
}
