import { expect, test } from "bun:test"
import { type Call, GrpcCode, unary } from "@reefkv/rpc"
import { encode, pdpb, services } from "@reefkv/wire"
import { PdCounts } from "../../src/pd/PdCounts.ts"

const { AllocID } = services.PD.methods

test("a call is counted until its answer, successful or not", () => {
  let nowMs = 0
  const counts = new PdCounts(() => nowMs)
  const binding = counts.timed(
    unary(AllocID, ({ count }, reply) => {
      nowMs += 3
      if (count === 1) reply.send(pdpb.AllocIDResponse.create({ id: 7 }))
      else reply.fail(GrpcCode.unavailable, "stopping")
    })
  )
  if (binding.kind !== "unary") throw new Error("not unary")
  const call: Call = {
    path: AllocID.path,
    peer: "",
    certificateName: undefined,
    metadata: () => undefined,
    deadlineEpochMs: undefined
  }
  const replies: Array<string> = []
  const reply = { send: () => replies.push("sent"), fail: (code: number) => replies.push(`failed ${code}`) }
  for (const count of [1, 2]) {
    binding.start(encode(pdpb.AllocIDRequest, pdpb.AllocIDRequest.create({ count })), reply, call)
  }
  expect(replies).toEqual(["sent", "failed 14"])
  const durations = counts.calls.get(AllocID.path)
  expect([durations?.total, durations?.sumMs]).toEqual([2, 6])
})

test("operators are counted by purpose and outcome, and only successful ones have a duration", () => {
  const counts = new PdCounts(() => 0)
  const of = { regionId: 2, operatorId: 1, desc: "balance-leader" }
  counts.onEvent({ type: "OperatorStarted", ...of, steps: [], plan: [] })
  counts.onEvent({ type: "OperatorEnded", ...of, outcome: "success", reason: "", elapsedMs: 700 })
  counts.onEvent({ type: "OperatorEnded", ...of, outcome: "timeout", reason: "", elapsedMs: 9_000 })
  const { durations, events } = counts.operators.get("balance-leader")!
  expect(Object.fromEntries(events)).toEqual({ create: 1, finish: 1, timeout: 1 })
  expect([durations.total, durations.sumMs]).toEqual([1, 700])
})
