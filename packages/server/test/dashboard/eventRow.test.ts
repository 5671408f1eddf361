import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { eventRow } from "../../src/events/eventRow.ts"
import type { ProcessEvent } from "../../src/events/ProcessEvent.ts"

const operatorOf = (event: ProcessEvent) => eventRow({ id: 1, atMs: 0, event }).operator

test("the rows of an operator have its plan and its outcome as values", () => {
  const of = { regionId: 7, operatorId: 1, desc: "merge-region" }
  const plan = [
    { type: "transferLeader", fromStoreId: 1, toStoreId: 2 },
    { type: "merge", source: metapb.Region.create({ id: 7 }), target: metapb.Region.create({ id: 9 }) }
  ] as const
  const steps = ["one", "two"]
  expect(operatorOf({ type: "OperatorStarted", ...of, steps, plan })).toEqual({
    name: of.desc,
    steps,
    movesLeader: true,
    targetId: 9
  })
  const ended = { type: "OperatorEnded", ...of, reason: "", elapsedMs: 1 } as const
  expect(operatorOf({ ...ended, outcome: "success" })?.isSuccess).toBe(true)
  expect(operatorOf({ ...ended, outcome: "timeout" })?.isSuccess).toBe(false)
})
