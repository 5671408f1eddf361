import { expect, test } from "bun:test"
import { errorpb, kvrpcpb } from "@reefkv/wire"
import { RequestTimes } from "../../src/store/tikv/RequestTimes.ts"

const endOfTurn = () => new Promise((resolve) => setImmediate(resolve))

test("a request takes from the turn of its arrival to the end of the turn of its answer, under TiKV's name", async () => {
  let nowMs = 100
  let looks = 0
  const times = new RequestTimes(() => {
    looks++
    return nowMs
  })
  const [get, put] = [times.kindOf("rawGet"), times.kindOf("RawPut")]
  const first = times.arrived()
  const second = times.arrived()
  await endOfTurn()
  nowMs = 103
  for (const arrived of [first, second]) times.answered(get, arrived, {})
  times.answered(put, times.arrived(), {})
  nowMs = 104
  await endOfTurn()
  expect(times.all().map(({ type, durations }) => [type, durations.total, durations.sumMs])).toEqual([
    ["raw_get", 2, 8],
    ["raw_put", 1, 1]
  ])
  times.answered(put, 100, {})
  expect(times.all()[1]?.durations.total).toBe(2)
  // Once for the two arrivals, once for the third, once for the three answers, and once for `all`.
  expect(looks).toBe(4)
})

test("errors are counted by reason", async () => {
  const times = new RequestTimes(() => 0)
  const commit = times.kindOf("commit")
  const errors = [
    { regionError: errorpb.Error.create({ message: "m", notLeader: errorpb.NotLeader.create({ regionId: 2 }) }) },
    { regionError: errorpb.Error.create({ message: "anything else" }) },
    { error: kvrpcpb.KeyError.create({ locked: kvrpcpb.LockInfo.create() }) },
    { errors: [kvrpcpb.KeyError.create({ conflict: kvrpcpb.WriteConflict.create() })] },
    { error: "the text of a raw command" }
  ]
  for (const response of errors) times.answered(commit, 0, response)
  const counted = (counts: ReadonlyMap<string, number>) => [...counts].filter(([, count]) => count > 0)
  expect(counted(times.regionErrors)).toEqual([
    ["err_not_leader", 1],
    ["err_other", 1]
  ])
  expect(counted(times.keyErrors)).toEqual([
    ["locked", 1],
    ["conflict", 1]
  ])
})
