import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { tenureOf } from "../../src/node/tenure.ts"

const { Permanent, Sharing, Spare } = metapb.Tenure

test.each([
  ["a,b,c", Sharing, Spare],
  ["a,b,c,d", Permanent, Permanent],
  ["a,b", Permanent, Permanent],
  ["a", Permanent, Permanent]
])("the node d with the peers %s is extra only beside three others", (peers, alone, inApplication) => {
  expect([false, true].map((isInside) => tenureOf("d", peers.split(","), isInside))).toEqual([alone, inApplication])
})
