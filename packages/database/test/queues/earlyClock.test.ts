/** Fake timers begin at 0 by default, and stand still. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { startMs, type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type Database, queue, unchecked } from "../../../reefkv/src/index.ts"

const work = queue("work", { value: unchecked<string>() })

describe.each([0, 1, 5_000])("with the clock at %d", (clockMs) => {
  let world: VirtualStore
  let db: Database
  beforeEach(async () => {
    world = await virtualStore({}, clockMs - startMs)
    db = world.process()
  })
  afterEach(() => world.close())

  /** The values of the first jobs, and when they began. */
  const jobs = (count: number) =>
    new Promise<Record<string, number>>((resolve) => {
      const began: Record<string, number> = {}
      db.in(work).consume(({ value }) => {
        began[value] = world.clock.nowMs()
        if (Object.keys(began).length === count) resolve(began)
      })
    })

  test("due jobs run before the clock moves, also those with a priority or a group", async () => {
    await db.in(work).send("plain")
    await db.in(work).send("named", { id: "a" })
    await db.in(work).send("urgent", { priority: 5 })
    await db.in(work).send("grouped", { group: "g" })
    await db.in(work).send("dated", { at: new Date(0) })
    expect(await db.in(work).counts()).toMatchObject({ waiting: 5, delayed: 0 })
    expect(await jobs(5)).toEqual({ plain: 0, named: 0, urgent: 0, grouped: 0, dated: 0 })
  })

  test("a delay has its exact length", async () => {
    await db.in(work).send("late", { delay: "1s" })
    await world.clock.pause(999)
    expect(await db.in(work).counts()).toMatchObject({ waiting: 0, delayed: 1 })
    await world.clock.pause(1)
    expect(await db.in(work).counts()).toMatchObject({ waiting: 1, delayed: 0 })
  })

  test("a job for the next millisecond is not due at once", async () => {
    await db.in(work).send("delayed", { delay: "1ms" })
    await db.in(work).send("dated", { at: new Date(clockMs + 1) })
    expect(await db.in(work).counts()).toMatchObject({ waiting: 0, delayed: 2 })
    // A queue cannot tell the first millisecond from the second.
    await world.clock.pause(clockMs === 0 ? 2 : 1)
    expect(await db.in(work).counts()).toMatchObject({ waiting: 2, delayed: 0 })
  })

  test("a message is cancelled by its generated id", async () => {
    const ids = [await db.in(work).send("now"), await db.in(work).send("late", { delay: "1s" })]
    for (const id of ids) expect(await db.in(work).cancel(id)).toBe(true)
    expect(await db.in(work).counts()).toMatchObject({ waiting: 0, delayed: 0 })
  })
})
