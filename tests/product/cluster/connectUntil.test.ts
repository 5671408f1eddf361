import { afterEach, beforeEach, expect, jest, test } from "bun:test"
import { KvError } from "@reefkv/database"
import { connectUntil } from "../../../packages/reefkv/src/cluster/connectUntil.ts"

beforeEach(() => void jest.useFakeTimers())
afterEach(() => void jest.useRealTimers())

const noLeader = new KvError({ reason: "unavailable", message: "no leader" })
const refused = new KvError({ reason: "refused", message: "not allowed" })

const openDuring = async (outageMs: number, startTimeoutMs: number, error = noLeader, nodeFailure?: KvError) => {
  const startMs = performance.now()
  const connect = async (timeoutMs: number) => {
    const leftMs = Math.max(0, startMs + outageMs - performance.now())
    await new Promise((resolve) => setTimeout(resolve, Math.min(leftMs, timeoutMs)))
    if (leftMs > timeoutMs) throw error
    return "connected"
  }
  const node = { isEnding: nodeFailure !== undefined, ended: Promise.resolve(nodeFailure) }
  let outcome: unknown
  let events = 0
  const settle = (value: unknown) => {
    outcome = value
  }
  connectUntil(startMs + startTimeoutMs, node, connect, () => void events++).then(settle, settle)
  while (outcome === undefined) {
    jest.advanceTimersByTime(10)
    await Promise.resolve()
  }
  return { outcome, events, seconds: Math.round((performance.now() - startMs) / 1_000) }
}

test("open outlasts an outage within startTimeoutMs, and says why it waits", async () => {
  expect(await openDuring(45_000, Number.POSITIVE_INFINITY)).toEqual({ outcome: "connected", events: 4, seconds: 45 })
})

test("open fails at the end of startTimeoutMs", async () => {
  expect(await openDuring(45_000, 25_000)).toEqual({ outcome: noLeader, events: 2, seconds: 25 })
})

test("open connects although the wait for the replicas has used up the time", async () => {
  expect(await openDuring(3_000, 0)).toEqual({ outcome: "connected", events: 0, seconds: 3 })
})

test("a refusal or a failure of the node ends the wait", async () => {
  expect(await openDuring(45_000, 600_000, refused)).toEqual({ outcome: refused, events: 0, seconds: 10 })
  expect(await openDuring(45_000, 600_000, noLeader, refused)).toEqual({ outcome: refused, events: 0, seconds: 10 })
})
