/** Every fourth step of the deploys in which a program runs on the previous release. */
import { beforeAll, describe, expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { hasCommit, previousRelease } from "../releases/checkout.ts"
import { mixedDeploys } from "./deploys.ts"
import { loadPrevious } from "./previous.ts"
import { sweep } from "./sweep.ts"

describe.skipIf(!hasCommit(previousRelease.commit))(`beside ${previousRelease.version}`, () => {
  beforeAll(loadPrevious, 120_000)

  test.each(mixedDeploys.map((deploy) => [deploy.name, deploy]))(
    "%s",
    async (_, deploy) => {
      const { cases, faults } = await sweep(deploy, seedOr(1), 4)
      expect(faults).toEqual([])
      expect(cases).toBeGreaterThan(2)
    },
    120_000
  )
})
