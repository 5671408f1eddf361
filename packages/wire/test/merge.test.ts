import { expect, test } from "bun:test"
import * as metapb from "../src/generated/metapb.ts"
import { keyspacePrefix } from "../src/keys/codec.ts"
import { encodeMemcomparable } from "../src/keys/memcomparable.ts"
import { whyNotMergeable } from "../src/merge.ts"

const bytes = (key) => (typeof key === "string" ? new TextEncoder().encode(key) : key)
const region = (id, start, end, roles = { 1: 0, 2: 0 }) =>
  metapb.Region.create({
    id,
    startKey: bytes(start),
    endKey: bytes(end),
    peers: Object.entries(roles).map(([store, role]) =>
      metapb.Peer.create({ id: id * 10 + Number(store), storeId: Number(store), role })
    )
  })

test("neighbours on the same stores merge in both directions", () => {
  expect(whyNotMergeable(region(1, "", "m"), region(2, "m", ""), "V1")).toBeUndefined()
  expect(whyNotMergeable(region(2, "m", ""), region(1, "", "m"), "V1")).toBeUndefined()
})

test("the first and the last region are no neighbours, although both have an empty bound", () => {
  expect(whyNotMergeable(region(1, "", "g"), region(2, "m", ""), "V1")).toContain("no neighbours")
  expect(whyNotMergeable(region(2, "m", ""), region(1, "", "g"), "V1")).toContain("no neighbours")
  expect(whyNotMergeable(region(1, "", "g"), region(1, "g", ""), "V1")).toContain("itself")
})

test("the bound of a keyspace stays, and a bound inside one does not", () => {
  const at = (bound, api) => whyNotMergeable(region(1, "", bound), region(2, bound, ""), api)
  const prefix = keyspacePrefix("txn", 7)
  expect(at(encodeMemcomparable(prefix), "V2")).toContain("different keyspaces")
  expect(at(encodeMemcomparable(bytes("x")), "V2")).toContain("different keyspaces")
  expect(at(encodeMemcomparable(Uint8Array.of(...prefix, 0)), "V2")).toBeUndefined()
  expect(at(encodeMemcomparable(prefix), "V1")).toBeUndefined()
})

test("stores and roles must be equal, and no change of members under way", () => {
  const against = (roles) => whyNotMergeable(region(1, "", "m"), region(2, "m", "", roles), "V1")
  expect(against({ 1: 0, 3: 0 })).toContain("different stores")
  expect(against({ 1: 0, 2: 0, 3: 0 })).toContain("different stores")
  expect(against({ 1: 0, 2: metapb.PeerRole.Learner })).toContain("different roles")
  expect(against({ 1: 0, 2: metapb.PeerRole.IncomingVoter })).toContain("region 2 is changing its members")
})
