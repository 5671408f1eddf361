/** The round trips of commits and reads on one node. */
import { expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connectEndpoint } from "@reefkv/backup"
import { connect } from "@reefkv/client"
import { freeAddresses } from "@reefkv/node/testing"
import { Effect } from "effect"
import { TimestampStream } from "../../packages/client/src/pd/TimestampStream.ts"
import { BatchLane } from "../../packages/client/src/store/BatchLane.ts"
import { collection, open, unchecked } from "../../packages/reefkv/src/index.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"], index: ["name"] })

test("an update takes two round trips; an insert, a read, and the commit of a serializable transaction, take one", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-trips-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  const peers = freeAddresses(1)
  await using db = await open(directory, { cluster: { host: peers[0], peers } })
  using requests = spyOn(BatchLane.prototype, "send")
  using timestamps = spyOn(TimestampStream.prototype, "take")
  const reset = () => {
    requests.mockClear()
    timestamps.mockClear()
  }
  /** Of the shortest among several calls, because work in the background sends requests too. */
  const tripsOf = async (call) => {
    const all = []
    for (let i = 0; i < 10; i++) {
      reset()
      await call(i)
      all.push([
        ...timestamps.mock.calls.map(() => "timestamp"),
        ...requests.mock.calls.map(([{ request }]) => request.case)
      ])
    }
    return all.sort((a, b) => a.length - b.length)[0]
  }
  expect(await tripsOf((i) => db.in(users).insert(i, { email: i, name: "a" }))).toEqual(["prewrite"])
  const body = async (tx) => {
    await tx.in(users).put(100, { found: await tx.in(users).by("name", "a").toArray() })
    reset()
  }
  expect(await tripsOf(() => db.transaction(body, { isolation: "serializable" }))).toEqual(["prewrite"])
  expect(await tripsOf((i) => db.in(users).patch(100, { found: i }))).toEqual(["read", "prewrite"])

  await db.in(users).putMany(Array.from({ length: 30 }, (_, i) => [[200 + i], { name: "b" }]))
  const reads = [
    async (from) => expect(await from.in(users).list({ limit: 20 }).toArray()).toHaveLength(20),
    async (from) => expect(await from.in(users).get(3)).toEqual({ email: 3, name: "a" }),
    async (from) => expect(await from.in(users).getBy("email", 3)).toEqual([[3], { email: 3, name: "a" }]),
    async (from) =>
      expect(await from.in(users).by("name", "b", { reverse: true, limit: 20 }).toArray()).toHaveLength(20)
  ]
  for (const read of reads) expect(await tripsOf(() => read(db))).toEqual(["read"])
  for (const read of reads) expect(await tripsOf(() => db.transaction(read))).toEqual(["read"])

  // A store's timestamp comes without the clock offset, so the client asks for that, but only once.
  await using client = await connect(peers)
  const snapshot = client.snapshot()
  await snapshot.get("k")
  const hour = 3_600_000
  const raise = Effect.flatMap(connectEndpoint({ endpoints: peers }), (one) =>
    one.raiseTimestamps(BigInt(Date.now() + 10 * hour) << 18n)
  )
  await Effect.runPromise(Effect.scoped(raise))
  await client.transaction((txn) => txn.get("k"))
  expect(Math.round((await snapshot.leadMs()) / hour)).toBe(10)
  expect(await tripsOf(() => snapshot.leadMs())).toEqual([])
}, 60_000)
