/** Which keys a region accepts: as a key, as the end of a range, as a split key. Which terms a request may contain. */
import { describe, expect, test } from "bun:test"
import { checkSplitKeys } from "../../../src/raftstore/command/split.ts"
import type { WriteCommand } from "../../../src/raftstore/contract/Router.ts"
import {
  type CheckedPeer,
  checkCommands,
  checkEndKey,
  checkKey,
  checkRequest,
  needsOfWrite
} from "../../../src/raftstore/peer/requestChecks.ts"
import { bytes, regionOf } from "../support/values.ts"

const inner = regionOf(7, "b", "y")
const whole = regionOf(8, "", "")
const put = (key: string): WriteCommand => ({ type: "put", cf: "default", key: bytes(key), value: bytes("v") })
const deleteRange = (start: string, end: string): WriteCommand => ({
  type: "deleteRange",
  cf: "default",
  start: bytes(start),
  end: bytes(end)
})

describe("CheckKeyInRegion", () => {
  const rows: ReadonlyArray<readonly [key: string, asKey: boolean, asEnd: boolean, asCut: boolean]> = [
    ["a", false, true, false],
    ["b", true, true, false],
    ["b\0", true, true, true],
    ["x", true, true, true],
    ["x\xff", true, true, true],
    ["y", false, true, false],
    ["y\0", false, false, false],
    ["z", false, false, false]
  ]
  for (const [key, asKey, asEnd, asCut] of rows) {
    test(`CheckKeyInRegion: ${JSON.stringify(key)} against [b, y)`, () => {
      expect(checkKey(bytes(key), inner) === undefined).toBe(asKey)
      expect(checkEndKey(bytes(key), inner) === undefined).toBe(asEnd)
      expect(checkSplitKeys(inner, [bytes(key)]) === undefined).toBe(asCut)
    })
  }

  test("CheckKeyInRegion: a region without bounds accepts every key and every end, but no split at its start", () => {
    for (const key of ["", "a", "\xff\xff"]) {
      expect(checkKey(bytes(key), whole)).toBeUndefined()
      expect(checkEndKey(bytes(key), whole)).toBeUndefined()
    }
    expect(checkSplitKeys(whole, [bytes("")])?._tag).toBe("Refused")
    expect(checkSplitKeys(whole, [bytes("\0")])).toBeUndefined()
  })

  test("an empty end stands for the end of the region", () => {
    expect(checkEndKey(bytes(""), inner)).toBeUndefined()
  })
})

test("one key outside the region rejects the whole write, and the error contains it", () => {
  expect(checkCommands([put("b"), put("c")], inner)).toBeUndefined()
  expect(checkCommands([put("c"), put("y")], inner)).toMatchObject({ _tag: "KeyNotInRegion", key: bytes("y") })
  expect(checkCommands([{ type: "delete", cf: "lock", key: bytes("a") }], inner)).toMatchObject({ key: bytes("a") })
  expect(checkCommands([deleteRange("b", "y")], inner)).toBeUndefined()
  expect(checkCommands([deleteRange("b", "")], inner)).toBeUndefined()
  expect(checkCommands([deleteRange("a", "c")], inner)).toMatchObject({ key: bytes("a") })
  expect(checkCommands([deleteRange("c", "z")], inner)).toMatchObject({ key: bytes("z") })
})

test("split keys ascend strictly", () => {
  expect(checkSplitKeys(inner, [bytes("c"), bytes("d")])).toBeUndefined()
  expect(checkSplitKeys(inner, [])?._tag).toBe("Refused")
  for (const keys of [
    ["d", "c"],
    ["c", "c"]
  ]) {
    expect(checkSplitKeys(inner, keys.map(bytes))?._tag).toBe("Refused")
  }
})

describe("a request contains the term in which its caller read", () => {
  const leaderIn = (term: number): CheckedPeer => ({
    id: 701,
    region: inner,
    isInitialized: true,
    destroyed: false,
    damaged: undefined,
    isLeader: true,
    raft: { term },
    notLeader: () => ({ _tag: "NotLeader", regionId: inner.id, leader: undefined })
  })
  const check = (term: number, leaderTerm: number) => {
    const header = { regionId: inner.id, epoch: { confVer: 1, version: 1 }, peer: undefined, term, deadlineMs: 0 }
    const regions = { get: () => undefined, endingAt: () => undefined }
    return checkRequest({ storeId: 1, regions }, leaderIn(leaderTerm), header, needsOfWrite)?._tag
  }

  test("accepted in that term and in the next one: this peer led both, so no other peer wrote in between", () => {
    expect(check(5, 5)).toBeUndefined()
    expect(check(5, 6)).toBeUndefined()
  })
  test("rejected two terms later: another peer may have led the term in between", () => {
    expect(check(5, 7)).toBe("StaleCommand")
  })
  test("a request with term 0 is accepted in every term", () => {
    expect(check(0, 7)).toBeUndefined()
  })
})

test("a peer whose data is being replaced by the snapshot of its merge's target serves nothing", () => {
  const store = { storeId: 1, regions: { get: () => inner, endingAt: () => undefined } }
  const peer = { id: 701, region: inner, isInitialized: true, isLeader: true, raft: { term: 6 } }
  const header = { regionId: inner.id, epoch: inner.regionEpoch, term: 0, deadlineMs: 0 }
  expect(checkRequest(store, peer, header, needsOfWrite)).toBeUndefined()
  const replaced = { ...peer, destroyOrder: { isByTarget: true } }
  expect(checkRequest(store, replaced, header, needsOfWrite)?._tag).toBe("RegionNotFound")
})
