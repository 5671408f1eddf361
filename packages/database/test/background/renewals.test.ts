/** When the lease of a lock or a message is renewed. */
import { expect, test } from "bun:test"
import { Renewals } from "../../src/background/Renewals.ts"

/** A lease of three seconds that began at 0, and a clock that jumps to the end of each pause. */
const leaseAt = (nowMs: number) => {
  const pause = async (ms: number) => {
    clock.ms += ms
  }
  const clock = { ms: nowMs, nowMs: () => clock.ms, pause }
  const lease = new Renewals(clock, 3_000, 3_000)
  const begin = async () => {
    await lease.untilDue(new AbortController().signal)
    return { atMs: clock.ms, timeoutMs: lease.begin() }
  }
  return { begin, clock, lease }
}

test.each([
  [0, { atMs: 1_000, timeoutMs: 2_000 }],
  [1_500, { atMs: 2_000, timeoutMs: 1_000 }],
  [2_300, { atMs: 2_300, timeoutMs: 700 }]
])("a lease that took %d ms to get is renewed before its end, with time for the answer", async (tookMs, renewal) => {
  expect(await leaseAt(tookMs).begin()).toEqual(renewal)
})

test("the pause is shorter after a slow renewal, but not after a failed one", async () => {
  const { begin, clock, lease } = leaseAt(0)
  await begin()
  clock.ms = 2_900
  lease.renewed()
  expect(await begin()).toEqual({ atMs: 3_000, timeoutMs: 1_000 })
  expect(lease.isOverAfterFailure()).toBe(false)
  expect((await begin()).atMs).toBe(4_000)
})
