import { expect, test } from "bun:test"
import type { Storage } from "@reefkv/storage"
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { Prewritten } from "../../../src/host/durable/Prewritten.ts"
import { Unarchived } from "../../../src/host/durable/Unarchived.ts"

const startTs = 10n
/** Recording a prewrite does not call the store. */
const storage = {} as Storage

/** A transaction writes the keys "a" and "b", and this owner has seen the prewrites of `seen`. Returns the keys whose reads wait. */
const waitingReads = (seen: ReadonlyArray<string>): ReadonlyArray<string> => {
  const prewritten = new Prewritten()
  for (const key of seen) {
    const request = kvrpcpb.PrewriteRequest.create({
      mutations: [kvrpcpb.Mutation.create({ key: Buffer.from(key) })],
      primaryLock: Buffer.from("a"),
      startVersion: startTs,
      txnSize: 2n
    })
    prewritten.onPrewrite(storage, request, true)
  }
  const unarchived = new Unarchived()
  unarchived.add(startTs, prewritten.namesOf(startTs))
  return ["a", "b", "c"].filter((key) => unarchived.shownBy({ keys: [Buffer.from(key)] }, TIMESTAMP_MAX).length > 0)
}

test("an unarchived commit delays only the reads of its own keys if all of them are known", () => {
  expect(waitingReads(["a", "b"])).toEqual(["a", "b"])
})

test("an unarchived commit delays all reads if the previous owner of the directory locked some of its keys", () => {
  expect(waitingReads(["a"])).toEqual(["a", "b", "c"])
  expect(waitingReads(["a", "a"])).toEqual(["a", "b", "c"])
  expect(waitingReads([])).toEqual(["a", "b", "c"])
})
