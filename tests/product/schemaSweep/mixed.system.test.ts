/** Every fourth step of the deploys in which a program runs on the previous release. */
import { beforeAll, describe, expect, test } from "bun:test"
import { readShape } from "../../../packages/database/src/collections/shapes/storedShape.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { hasCommit, previousRelease } from "../releases/checkout.ts"
import { virtualStore } from "../virtualStore.ts"
import { mixedDeploys } from "./deploys.ts"
import { loadPrevious, previousIn } from "./previous.ts"
import { sweep } from "./sweep.ts"

describe.skipIf(!hasCommit(previousRelease.commit))(`beside ${previousRelease.version}`, () => {
  beforeAll(loadPrevious, 120_000)

  test("that release reads during a conversion, but does not write", async () => {
    await using world = await virtualStore()
    await using previous = await previousIn(world)
    const { change, programs } = mixedDeploys.find(({ name }) => name === "upgrade: a shift in both releases")
    await previous.process(100).in(programs[0].define(previous.library)).put(1, { a: 1, b: 1 })
    let checks = 0
    const transaction = async (...args) => {
      if ((await readShape(world.store.snapshot(), "rows")).converting !== undefined) {
        const table = previous.process(100).in(programs[1].define(previous.library))
        expect(await table.getBy("a", 2)).toEqual([[1], { a: 2, b: 1 }])
        for (const write of [() => table.insert(2, { a: 9 }), () => table.delete(1)])
          await expect(write()).rejects.toMatchObject({ reason: "other-shape" })
        checks += 1
      }
      return world.store.transaction(...args)
    }
    await change(world.process({}, { transaction }))
    expect(checks).toBeGreaterThan(3)
  })

  test.each(sampleOf(mixedDeploys, (_, at) => at % 2 === 0).map((deploy) => [deploy.name, deploy]))(
    "%s",
    async (_, deploy) => {
      const { cases, faults } = await sweep(deploy, seedOr(1), 4)
      expect(faults).toEqual([])
      expect(cases).toBeGreaterThan(2)
    },
    120_000
  )
})
