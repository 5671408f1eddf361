import { expect, test } from "bun:test"
import { simulate } from "../../../packages/reefkv/src/testing.ts"

const timeoutMs = 300_000

/** The mistake must fail the program's own check within the default 20 seeds. */
export const testMistake = (name: string, program, mendedSeeds: number, firstSeed = 1): void => {
  test(
    `${name}: simulate finds it`,
    async () => {
      const error = await simulate({ ...program(false), firstSeed, seeds: 21 - firstSeed }).catch((thrown) => thrown)
      expect(error).toMatchObject({ reason: "failed", cause: { message: expect.stringContaining("expect(") } })
    },
    timeoutMs
  )
  test(
    `${name}: the mended form passes`,
    async () =>
      expect((await simulate({ ...program(true), firstSeed, seeds: mendedSeeds })).seeds).toHaveLength(mendedSeeds),
    timeoutMs
  )
}
