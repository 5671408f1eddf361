import { expect, test } from "bun:test"
import { Link } from "../../src/raftstore/health/Link.ts"

/** The loss that the receiver reports at the end. `phases` alternates numbers of delivered and of lost probes. */
const lostPercentAfter = (...phases) => {
  const [sender, receiver] = [new Link(1), new Link(2)]
  let nowMs = 0
  for (const [at, probes] of phases.entries()) {
    for (let sent = 0; sent < probes; sent++) {
      nowMs += 300
      const probe = sender.nextProbe(nowMs)
      if (at % 2 === 0) receiver.onProbe(probe, nowMs, 0)
    }
  }
  return receiver.report(1, 300).lostPercent
}

test("one outage does not count as packet loss, but a second one soon after it does", () => {
  expect(lostPercentAfter(10, 7, 10)).toBe(0)
  expect(lostPercentAfter(10, 7, 100, 7, 10)).toBe(0)
  expect(lostPercentAfter(10, 7, 10, 7, 10)).toBe(19)
})

test("a link that loses only the probes of this store is reported as unconfirmed", () => {
  const [here, there] = [new Link(1), new Link(2)]
  const afterRounds = (fromMs: number, isArriving: boolean) => {
    for (let nowMs = fromMs; nowMs < fromMs + 3_000; nowMs += 300) {
      const probe = here.nextProbe(nowMs)
      if (isArriving) there.onProbe(probe, nowMs, 0)
      here.onProbe(there.nextProbe(nowMs), nowMs, 0)
    }
    return here.report(2, 300).unconfirmedMs
  }
  expect(afterRounds(300, true)).toBe(0)
  expect(afterRounds(3_300, false)).toBeGreaterThan(2_000)
})
