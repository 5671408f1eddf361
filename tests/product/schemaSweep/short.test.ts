/** Every fourth step of a deploy, and in CI every third deploy. long.hunt.test.ts takes all steps, with more seeds. */
import { expect, test } from "bun:test"
import { sampleOf } from "../../../scripts/sample.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { deploys } from "./deploys.ts"
import { sweep } from "./sweep.ts"

test.each(sampleOf(deploys, (_, at) => at % 3 === 0).map((deploy) => [deploy.name, deploy]))(
  "%s",
  async (_, deploy) => {
    const { cases, faults } = await sweep(deploy, seedOr(1), 4)
    expect(faults).toEqual([])
    expect(cases).toBeGreaterThan(2)
  },
  120_000
)
