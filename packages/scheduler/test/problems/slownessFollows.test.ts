/** Store 1 has lost its leaders for a slow process, and then store 2 gets a fault. Only one of three stores is avoided. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Verdict } from "../../src/health/Verdict.ts"

const floors = { slowDiskMs: 50, slowNetworkMs: 100 }

test.each([
  ["is busy too, and so is store 1", { pauseMs: 100 }, { pauseMs: 700 }, 1],
  ["is busy, and store 1 has time again", { pauseMs: 49 }, { pauseMs: 700 }, 2],
  ["freezes", { pauseMs: 100 }, { pauseMs: 2_000 }, 2],
  ["has a slow disk", { pauseMs: 100 }, { syncMs: 700 }, 2]
])("the avoided store if store 2 %s", (_, first, second, avoidedId) => {
  const verdict = new Verdict()
  let nowMs = 0
  const run = (...reports) => {
    const subjects = reports.map((report, at) => {
      return { id: at + 1, report: metapb.HealthReport.create(report), ageMs: 0, isSilent: false }
    })
    for (const endMs = nowMs + 20_000; nowMs < endMs; nowMs += 250) verdict.update(subjects, floors, nowMs)
    return verdict.avoidedIds
  }
  expect(run({ pauseMs: 700 }, {}, {})).toEqual([1])
  expect(run(first, second, {})).toEqual([avoidedId])
})
