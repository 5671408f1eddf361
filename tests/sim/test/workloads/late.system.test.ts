/** A fixed seed of the main workloads with late requests. The hunt runs the others, and new seeds. */
import { expect, test } from "bun:test"
import { ciOrHunt, isHunt } from "../../../../scripts/sample.ts"
import { runners } from "../../src/runners.ts"

const inCi = ["append", "serializable", "raw", "queues"]
const names = ciOrHunt(inCi, [...inCi, "bank", "dual", "watch", "counters", "single-writes"])

test.each(names)(
  "late/%s seed 3",
  async (name) => {
    const { counts, failure } = await runners.find((one) => one.name === `late/${name}`).run(3)
    expect(failure).toBeUndefined()
    expect(counts["lateRequests"]).toBeGreaterThan(0)
  },
  120_000
)

test("late/reservations has late requests while reservations hold writers up", async () => {
  let met = 0
  for (const seed of [1, 2, 4]) {
    const { counts, failure } = await runners.find((one) => one.name === "late/reservations").run(seed)
    expect(failure).toBeUndefined()
    if (counts["lateRequests"] > 0) met += counts["reservationsMet"] ?? 0
    if (!isHunt && met > 0) break
  }
  expect(met).toBeGreaterThan(0)
}, 120_000)
