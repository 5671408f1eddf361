import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { isKnownToHave, stateOfAbility } from "../../src/servers/abilities.ts"
import { areOwnStores } from "../../src/servers/storeKinds.ts"

test.each([
  [undefined, "unknown", "unknown"],
  [{ name: "ReefKV" }, "present", "present"],
  [{ name: "TiKV", isV1Ttl: false }, "absent", "absent"],
  [{ name: "TiKV", isV1Ttl: true }, "absent", "present"]
])("with the servers %j, an extension is %s and TTLs are %s", (kind, extension, ttls) => {
  const cluster = { pd: { servers: { known: () => kind } } }
  expect(stateOfAbility(cluster, "resolveOnRequest")).toBe(extension)
  expect(isKnownToHave(cluster, "resolveOnRequest")).toBe(extension === "present")
  expect(stateOfAbility(cluster, "rawTtls")).toBe(ttls)
})

const ours = { apiVersion: "V1" }
const tikv = { deployPath: "/bin" }
const removed = { state: metapb.StoreState.Tombstone }

test.each([
  ["ours beside our first release", [ours, {}], true],
  ["ours beside TiFlash", [ours, { ...tikv, labels: [{ key: "engine", value: "tiflash_compute" }] }], true],
  ["ours beside a removed TiKV", [ours, { ...tikv, ...removed }], true],
  ["ours beside a leaving TiKV", [ours, { ...tikv, state: metapb.StoreState.Offline }], false],
  ["an unmarked store beside a removed one of ours", [{ ...ours, ...removed }, {}], false]
])("whether all stores are known to be ours: %s", (_, stores, expected) => {
  expect(areOwnStores(stores.map((store) => metapb.Store.create({ address: "store:1", ...store })))).toBe(expected)
})
