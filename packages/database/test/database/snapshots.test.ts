/** A snapshot shows the moment of its call. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { MomentTimestamp } from "../../../client/src/txn/reads/ReadTimestamp.ts"
import { collection, KvError, unchecked } from "../../../reefkv/src/index.ts"

const prices = collection("prices", { key: [String], value: unchecked<number>() })

test.each([0, 20])("a snapshot whose timestamp takes %d ms sees no later write", async (ms) => {
  await using world = await virtualStore()
  const snapshot: typeof world.store.snapshot = (options) => {
    const view = world.store.snapshot(options)
    return ms === 0 ? view : { ...view, timestamp: () => world.clock.pause(ms).then(view.timestamp) }
  }
  const db = world.process({ leaseMs: 10_000 }, { snapshot })
  await db.in(prices).put("tea", 1)
  const first = db.snapshot()
  await db.in(prices).put("tea", 2)
  const second = await db.transaction((tx) =>
    tx
      .in(prices)
      .put("tea", 3)
      .then(() => db.snapshot())
  )
  const third = db.snapshot()
  await db.add("sold", 1n)
  const raw = db.raw.snapshot()
  await db.raw.transaction((txn) => txn.put("a", "b"))
  const reads = [first.in(prices).get("tea"), second.in(prices).get("tea"), third.total("sold"), raw.get("a")]
  expect(await Promise.all(reads)).toEqual([1, 2, 0n, undefined])
})

test("a read waits for the timestamp of its snapshot only as long as the snapshot does", () => {
  const deadlines = [5_000, 8_000]
  const asked = []
  const ts = new MomentTimestamp({ timestamp: (ms) => asked.push(ms) && Effect.never }, () => deadlines.shift())
  for (const fiber of [Effect.runFork(ts.take), Effect.runFork(ts.take)]) fiber.interruptUnsafe()
  expect(asked).toEqual([5_000, 5_000])
})

test("a snapshot that got no timestamp does not take a later one", () => {
  const error = new KvError({ reason: "unavailable", message: "no scheduler answers" })
  const answers = [Effect.fail(error), Effect.succeed(7n)]
  const routing = { runner: { nowMs: () => 0 }, pd: { timestampAtOnce: (onTimestamp) => onTimestamp(7n) } }
  const ts = new MomentTimestamp({ timestamp: () => answers.shift(), routing }, () => 0)
  expect(Effect.runSync(Effect.flip(ts.take))).toBe(error)
  ts.takeAtOnce(
    () => {},
    () => {}
  )
  expect(Effect.runSync(Effect.flip(ts.take))).toBe(error)
})
