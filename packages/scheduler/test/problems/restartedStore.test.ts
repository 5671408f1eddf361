import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Verdict } from "../../src/health/Verdict.ts"

const floors = { slowDiskMs: 50, slowNetworkMs: 100 }
const subjects = (silentId?: number) => [1, 2, 3].map((id) => ({ id, ageMs: 100, isSilent: id === silentId }))

// A store's registration wakes the balancers, which run before the next verdict.
test("a store that returns from a silence is suspected until the next verdict has measured it", () => {
  const verdict = new Verdict()
  const suspected = () => [1, 2, 3].filter((id) => verdict.isSuspected(id))
  verdict.update(subjects(), floors, 0)
  verdict.update(subjects(1), floors, 5_000)
  verdict.onRestart(1)
  expect(suspected()).toEqual([1])
  verdict.update(subjects(), floors, 5_250)
  expect(suspected()).toEqual([])
})

test("a confirmed fault other than silence is no suspicion", () => {
  const verdict = new Verdict()
  const all = subjects().map((one) => ({
    ...one,
    report: metapb.HealthReport.create({ syncMs: one.id === 1 ? 900 : 1 })
  }))
  for (const nowMs of [0, 2_000]) verdict.update(all, floors, nowMs)
  expect([verdict.faultOf(1)?.kind, verdict.isSuspected(1)]).toEqual(["slow-disk", false])
})
