/** Data of 0.13 that needs an upgrade step or a repair. besideSample.ts wrote it. */
import { describe, expect, test } from "bun:test"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import driver from "../../../packages/reefkv/src/unstorage.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { ada, besideArchive, foldedFields, lanes, queueOf, usersOf } from "./besideSample.ts"
import { openSample } from "./openSample.ts"

useVirtualTime()

test("an index with ignoreCase on several fields is the index with all of them in ignoreCaseIn", async () => {
  await using sample = await openSample(besideArchive)
  const { db, events } = sample
  const users = usersOf(reefkv, { ignoreCaseIn: foldedFields })
  const stored = () => db.raw.snapshot().scan().toArray()
  const before = await stored()
  await db.indexed(users)
  expect(await db.in(users).getBy(foldedFields, ["a", "ADA@x.org"])).toEqual([[1], ada])
  expect(await stored()).toEqual(before)
  const duplicate = db.in(users).put([2], { tenant: "a", email: "ADA@X.ORG" })
  expect(await duplicate.catch((error) => error.reason)).toBe("taken")
  expect([await db.checkIndexes(users), events]).toMatchObject([{ entries: 1, faults: 0 }, []])
})

test('the collection "unstorage" has the items of a driver without a collection', async () => {
  await using sample = await openSample(besideArchive)
  const named = driver({ database: sample.db, collection: "unstorage" })
  expect([await named.getKeys(), await named.getItem("order")]).toEqual([["order"], "paid"])
})

describe.each(Object.keys(lanes))("a %s follower", (lane) => {
  /** Runs the messages that are due after the lease of the job before them. */
  const drain = async (db, definition) => {
    const values: Array<string> = []
    advanceClock(db, "11m")
    await using _ = db.in(definition).consume(({ value }) => values.push(value))
    do await pause(100)
    while ((await db.in(definition).counts()).waiting > 0)
    return values
  }

  test.each(["returns", "fails"])("runs once after a job of 0.13 that %s, and leaves no row", async (end) => {
    await using sample = await openSample(besideArchive)
    const definition = queueOf(reefkv, `${lane}-${end}`)
    expect(await drain(sample.db, definition)).toEqual(["second"])
    await sample.db.in(definition).discardAll()
    expect(await sample.db.in(definition.messages).count()).toBe(0)
  })

  test("gives way to the successor of a job of 0.13", async () => {
    await using sample = await openSample(besideArchive)
    const definition = queueOf(reefkv, `${lane}-again`)
    expect(await drain(sample.db, definition)).toEqual([])
    expect(await Array.fromAsync(sample.db.in(definition).delayed(), ({ value }) => value)).toEqual(["next"])
  })
})
