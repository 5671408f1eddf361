/** Every public call keeps its timeout, whichever server is silent. */
import { expect, test } from "bun:test"
import { clusterLeaseMs } from "@reefkv/database"
import { open } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { calls, methodsOf, prepare, withoutRequests } from "./calls.ts"
import { timeCalls } from "./timeCalls.ts"

test("the list of calls has every public method", async () => {
  await using db = await open()
  await prepare(db)
  const listed = new Set([...Object.keys(calls), ...withoutRequests].map((name) => name.split(" ")[0]))
  expect([...listed].sort()).toEqual((await methodsOf(db)).sort())
})

test("without a fault, every call succeeds", async () => {
  const ends = await timeCalls({ silent: undefined, isWarm: true, timeoutMs: 15_000 })
  expect(ends.filter(({ reason }) => reason !== undefined)).toEqual([])
}, 120_000)

/** The waits beyond the timeout, as docs/reference/transactions.md states them. */
const extraMsOf = ({ name, reason }): number => {
  // The call waits until other processes have seen the references.
  if (name === "db.checkReferences" && reason === undefined) return clusterLeaseMs
  // A commit waits for the scheduler to confirm that a later read is final (commitWindow.ts).
  const undeterminedMs = 250
  // After its write, `close` waits for background work.
  if (name === "db.close after a write") return undeterminedMs + 1_000
  return reason === "undetermined" ? undeterminedMs : 0
}
/** The time for the requests that are answered. */
const latencyMs = 60

const cases = ["scheduler", 0, 1, 2, "all"].flatMap((silent) => [
  { silent, isWarm: true, timeoutMs: 500 },
  { silent, isWarm: false, timeoutMs: 500 }
])
// A timeout above that of one request to a server, so that the call retries.
cases.push({ silent: "scheduler", isWarm: true, timeoutMs: 4_000 }, { silent: "all", isWarm: true, timeoutMs: 4_000 })

const isInCi = ({ isWarm, silent, timeoutMs }): boolean =>
  timeoutMs === 500 ? (isWarm ? silent === "scheduler" || silent === 0 : silent === "all") : silent === "all"

test.each(sampleOf(cases, isInCi))(
  "each call ends in time: %j",
  async (setting) => {
    const ends = await timeCalls(setting)
    const late = ends.filter((end) => end.ms > setting.timeoutMs + latencyMs + extraMsOf(end))
    expect(late.map(({ ms, name, reason }) => `${name}: ${reason} after ${ms} ms`)).toEqual([])
    if (setting.silent === "all") expect(ends.filter(({ reason }) => reason).length).toBeGreaterThan(ends.length - 10)
    const reasons = [undefined, "deadline", "unavailable", "undetermined"]
    expect(ends.filter(({ reason }) => !reasons.includes(reason))).toEqual([])
    // A scheduler that has merely not answered within a short timeout is not known to be unavailable.
    if (setting.silent === "scheduler" && setting.isWarm && setting.timeoutMs === 500)
      expect(ends.find(({ name }) => name === "tx.timestamp").reason).toBe("deadline")
  },
  120_000
)
