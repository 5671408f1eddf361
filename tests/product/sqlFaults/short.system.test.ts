/** See compare.ts. On nodes an upgrade waits for leases, so here it runs in a directory. */
import { test } from "bun:test"
import { huntTest } from "../../../scripts/sample.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { checkoutOf, hasCommit, previousRelease } from "../releases/checkout.ts"
import { compareUnderFaults } from "./compare.ts"

const { commit, version } = previousRelease
const once = { seed: seedOr(1), rounds: 1 }
const timeoutMs = 300_000

test.concurrent(
  "SQL equals list in a shared directory",
  () => compareUnderFaults({ ...once, nodes: 0, steps: ["deploy", "upgrade-and-downgrade"] }),
  timeoutMs
)

huntTest.concurrent(
  "SQL equals list on a node",
  () => compareUnderFaults({ ...once, nodes: 1, steps: ["split", "kill-server", "older-directories"] }),
  timeoutMs
)

test.concurrent.skipIf(!hasCommit(commit))(
  `SQL equals list on a node of ${version}`,
  async () => compareUnderFaults({ ...once, nodes: 1, checkout: await checkoutOf(commit), steps: ["split"] }),
  timeoutMs
)
