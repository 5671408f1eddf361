/** A serializable transaction that has counted rows commits in one phase, unless one of them expires before the commit. */
import { expect, spyOn, test } from "bun:test"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { InProcessLane } from "../../../embedded/src/inProcess/InProcessLane.ts"
import { collection, unchecked } from "../../../reefkv/src/index.ts"

const seats = collection("seats", { key: [Number], value: unchecked() })
const totals = collection("totals", { key: [Number], value: unchecked() })

/** Stores the number of seats. The first prewrite takes `delayMs` to arrive, and a read overtakes it. */
const countSeats = async (ttl, delayMs) => {
  await using store = await virtualStore()
  const db = store.process({ leaseMs: 60_000 })
  await db.in(totals).put(1, 0)
  await db.in(seats).put(1, true)
  await db.in(seats).put(2, true, { ttl })
  using requests = spyOn(InProcessLane.prototype, "send")
  let runs = 0
  const body = async (tx) => {
    await tx.in(totals).put(1, await tx.in(seats).count())
    if (runs++ > 0) return
    requests.mockImplementationOnce(async function (ticket) {
      await store.clock.pause(delayMs)
      await db.snapshot().in(seats).get(1)
      requests.mockClear()
      this.send(ticket)
    })
  }
  await db.transaction(body, { isolation: "serializable" })
  const sent = requests.mock.calls.map(([{ request }]) => request.case)
  return { runs, sent, total: await db.in(totals).get(1) }
}

test("a count costs the commit no further request", async () => {
  expect(await countSeats("1h", 20)).toEqual({ runs: 1, sent: ["prewrite"], total: 2 })
})

test.each([
  ["10ms", 20, { runs: 2, total: 1 }],
  ["400ms", 450, { runs: 2, total: 1 }],
  ["100ms", 20, { runs: 1, total: 2 }],
  ["1h", 450, { runs: 1, total: 2 }]
])("with a TTL of %s, a commit after %i ms gives %j", async (ttl, delayMs, expected) => {
  expect(await countSeats(ttl, delayMs)).toMatchObject(expected)
})
