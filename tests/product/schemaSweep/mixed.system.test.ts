/** Every fourth step of the deploys in which a program runs on the previous release. */
import { beforeAll, describe, expect, test } from "bun:test"
import { readShape } from "../../../packages/database/src/collections/shapes/storedShape.ts"
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"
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

  test("that release uses a shape with recorded steps, and can downgrade and upgrade with others", async () => {
    await using world = await virtualStore()
    await using previous = await previousIn(world)
    const rows = (library, step) =>
      library.collection("rows", { key: [Number], value: library.unchecked(), migrations: [step] })
    const [drop, rename] = [{ drop: ["fax"] }, { rename: { a: "b" } }]
    const [old, today] = [previous.process(100), { collection, unchecked }]
    await world.process().upgrade(rows(today, drop))
    await old.in(rows(previous.library, drop)).put(1, { a: 1 })
    expect(await old.in(rows(previous.library, drop)).get(1)).toEqual({ a: 1 })
    await expect(world.process().in(rows(today, rename)).get(1)).rejects.toThrow("was deployed as")
    await old.downgrade(rows(previous.library, drop), { migrations: 0 })
    await old.upgrade(rows(previous.library, rename))
    expect(await world.process().in(rows(today, rename)).get(1)).toEqual({ b: 1 })
  })

  test("that release cannot write while a function is checked for changes of unique values", async () => {
    await using world = await virtualStore()
    await using previous = await previousIn(world)
    const rows = (library, migrations) =>
      library.collection("rows", { key: [Number], value: library.unchecked(), unique: ["a"], migrations })
    const migrations = [(row) => ({ ...row, b: 1 })]
    await previous.process(100).in(rows(previous.library, [])).put(1, { a: 1 })
    let checks = 0
    const transaction = async (...args) => {
      if ((await readShape(world.store.snapshot(), "rows")).downgradingTo !== undefined) {
        for (const own of [[], migrations]) {
          const writing = previous.process(100).in(rows(previous.library, own)).put(2, { a: 2 })
          await expect(writing).rejects.toMatchObject({ reason: "other-shape" })
        }
        checks += 1
      }
      return world.store.transaction(...args)
    }
    await world.process({}, { transaction }).in(rows({ collection, unchecked }, migrations)).put(3, { a: 3 })
    expect(checks).toBeGreaterThan(1)
    const table = previous.process(100).in(rows(previous.library, migrations))
    await table.put(2, { a: 2 })
    await expect(table.put(4, { a: 1 })).rejects.toMatchObject({ reason: "taken" })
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
