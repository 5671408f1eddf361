/** Many seeds of interruptCalls.ts, from `REEFKV_SEED` on. */

import { test } from "bun:test"
import { inPart } from "../../../scripts/hunt/part.ts"
import { testOnTikv } from "../tikv/target.ts"
import { interruptDatabase, interruptTransactions } from "./interruptCalls.ts"

const firstSeed = Number(process.env["REEFKV_SEED"] ?? 1)
const seeds = (count: number) => inPart(Array.from({ length: count }, (_, i) => firstSeed + i))

test.each(seeds(8))("calls whose transaction ends: seed %d", (seed) => interruptTransactions(seed, 40), 600_000)

test.each(seeds(100))("calls whose database closes: seed %d", (seed) => interruptDatabase(seed), 600_000)

// Behind the front no read is answered within the call, so the calls take other paths.
testOnTikv(inPart(["interrupted/short.system"]))
