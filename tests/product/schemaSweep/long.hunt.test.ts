/** Every step of each deploy, with several seeds from `REEFKV_SEED` on. */
import { expect, test } from "bun:test"
import { inPart } from "../../../scripts/hunt/part.ts"
import { seedRange } from "../../../scripts/testSeed.ts"
import { deploys } from "./deploys.ts"
import { sweep } from "./sweep.ts"

test.each(inPart(deploys.map((deploy) => [deploy.name, deploy])))(
  "%s",
  async (_, deploy) => {
    for (const seed of seedRange(12)) expect((await sweep(deploy, seed)).faults).toEqual([])
  },
  900_000
)
