/** What the scans of a consumer pass in a store that remembers nothing about deleted keys, as TiKV. */
import { expect, test } from "bun:test"
import { observed } from "../observed.ts"
import { jobWorld, work } from "./jobWorld.ts"

const { pause, start, world } = jobWorld()
const hex = (key: Uint8Array) => Buffer.from(key).toString("hex")

/** A process that counts its scans, and the keys in their ranges that it has deleted. */
const countingProcess = () => {
  const deleted = new Set<string>()
  const cost = { scans: 0, tombstones: 0 }
  const onRead = ({ page }, { entries }) => {
    if (page === undefined) return
    const [from, to] = [hex(page.range.start), hex(entries[page.limit - 1]?.[0] ?? page.range.end)]
    cost.scans += 1
    for (const key of deleted) if (from <= key && key < to) cost.tombstones += 1
  }
  const counting = (txn) =>
    new Proxy(observed(txn, onRead), {
      get: (view, name) =>
        name === "delete" ? (key) => deleted.add(hex(key)) && txn.delete(key) : Reflect.get(view, name)
    })
  const transaction = (body, options) => world().store.transaction((txn) => body(counting(txn)), options)
  return { cost, jobs: world().process({}, { transaction }).in(work) }
}

// If each take passed the tombstones of all finished jobs, a late job would pass at least 75, and several times that in a trickle.
const count = 100

test.each([
  ["a backlog", 1, 25],
  ["a backlog", 20, 25],
  ["a backlog", count, 25],
  ["a trickle", 0, 50],
  ["a trickle", count, 50]
])("in %s with %d groups, a late job passes fewer than %d tombstones", async (load, groups, most) => {
  const { cost, jobs } = countingProcess()
  const { db } = start()
  const costs = []
  const sendAll = async (to, ms) => {
    for (let i = 0; i < count; i++) {
      await to.in(work).send("a", groups === 0 ? {} : { group: `${i % groups}` })
      if (ms > 0) await pause(ms)
    }
  }
  if (load === "a backlog") await db.transaction((tx) => sendAll(tx, 0)).then(() => pause(10_000))
  jobs.consume(() => costs.push({ ...cost }) && pause(40), { groupConcurrency: 1, lease: "300ms" })
  await (load === "a backlog" ? pause(50 * count) : sendAll(db, 50))
  const ofLateJob = (name) => (costs[count - 1][name] - costs[count / 2 - 1][name]) / (count / 2)
  expect(ofLateJob("tombstones")).toBeWithin(1, most)
  expect(ofLateJob("scans")).toBeLessThan(20)
})
