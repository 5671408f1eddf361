/** Reads without a timestamp and without waiting, for programs that have the store in their process. */
import { expect, test } from "bun:test"
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { kvRead } from "../../src/txn/read.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const onePhase = { tryOnePc: true }

const makeNewestWorld = async () => {
  const world = await makeTxnWorld()
  /** "none" if there is no value, "later" if the read has to wait. */
  const newest = (key: string): string => {
    let found = "no answer"
    world.storage.run(
      kvRead,
      kvrpcpb.ReadRequest.create({ keys: [bytes(key)], version: TIMESTAMP_MAX }),
      0,
      ({ absent, values }) => {
        found = values.length === 0 ? "later" : absent.length > 0 ? "none" : text(values[0])
      }
    )
    return found
  }
  return { ...world, newest }
}

test("the newest value is that of the last commit", async () => {
  const world = await makeNewestWorld()
  expect(world.newest("a")).toBe("none")
  await world.prewrite(10, { a: "1" }, onePhase)
  expect(world.newest("a")).toBe("1")
  await world.prewrite(20, { a: "2".repeat(1_000) }, onePhase)
  expect(world.newest("a")).toBe("2".repeat(1_000))
  await world.prewrite(30, { a: undefined }, onePhase)
  expect(world.newest("a")).toBe("none")
  await world.close()
})

test("a locked key has no newest value, because its transaction may have committed by another key", async () => {
  const world = await makeNewestWorld()
  await world.prewrite(10, { a: "1", b: "1" }, onePhase)
  await world.prewrite(20, { a: "2", b: "2" })
  await world.commit(20, 21, ["a"])
  expect([world.newest("a"), world.newest("b"), world.newest("c")]).toEqual(["2", "later", "none"])
  await world.commit(20, 21, ["b"])
  expect(world.newest("b")).toBe("2")
  await world.close()
})

test("nor has a key whose commit is under way: an older snapshot may have the new value already", async () => {
  const world = await makeNewestWorld()
  world.router.hold()
  const written = world.prewrite(10, { a: "1" }, onePhase)
  expect([world.newest("a"), world.newest("b")]).toEqual(["later", "none"])
  world.router.release()
  await written
  expect(world.newest("a")).toBe("1")
  await world.close()
})

test("nor has a key that this store does not lead", async () => {
  const world = await makeNewestWorld()
  world.router.refuseNext("read", { _tag: "NotLeader", regionId: 1, leader: undefined })
  expect([world.newest("a"), world.newest("a")]).toEqual(["later", "none"])
  await world.close()
})
