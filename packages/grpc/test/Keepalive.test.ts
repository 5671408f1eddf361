import { expect, jest, spyOn, test } from "bun:test"
import { Keepalive } from "../src/Keepalive.ts"

test.each([
  ["a silent server, for which no caller waits", 0, () => false, 1],
  ["a silent server, for which new callers wait all the time", 30, () => false, 4],
  ["stalls that end while a caller waits", 30, (probes) => probes % 4 === 0, undefined]
])("%s", (_, awaitedMs, answers, closedAtProbe) => {
  using restore = new DisposableStack()
  jest.useFakeTimers()
  restore.defer(() => jest.useRealTimers())
  restore.use(spyOn(globalThis, "setImmediate").mockImplementation((task) => task()))
  let probes = 0
  const closed = []
  const probe = (done) => done(answers(++probes))
  const keepalive = new Keepalive({ intervalMs: 10, isInUse: () => true, awaitedMs: () => awaitedMs, probe })
  keepalive.watch({ destroy: () => closed.push(probes) })
  jest.advanceTimersByTime(200)
  expect([closed[0], probes]).toEqual([closedAtProbe, closedAtProbe ?? 20])
})
