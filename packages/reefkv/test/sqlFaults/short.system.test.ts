/** See compare.ts. On nodes an upgrade waits for leases, so here it runs in a directory. */
import { test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { checkoutOf, hasCommit } from "../releases/checkout.ts"
import { compareUnderFaults, release } from "./compare.ts"

const once = { seed: seedOr(1), rounds: 1 }
const timeoutMs = 300_000

test.concurrent(
  "SQL equals list in a shared directory",
  () => compareUnderFaults({ ...once, nodes: 0, steps: ["deploy", "upgrade-and-downgrade"] }),
  timeoutMs
)

test.concurrent(
  "SQL equals list on a node",
  () => compareUnderFaults({ ...once, nodes: 1, steps: ["split", "kill-server", "older-directories"] }),
  timeoutMs
)

test.concurrent.skipIf(!hasCommit(release))(
  "SQL equals list on a node of 0.9",
  async () => compareUnderFaults({ ...once, nodes: 1, checkout: await checkoutOf(release), steps: ["split"] }),
  timeoutMs
)
