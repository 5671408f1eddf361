/** The round trips of commits on one node. */
import { expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/process/testing"
import { TimestampStream } from "../../network-client/src/pd/TimestampStream.ts"
import { BatchLane } from "../../network-client/src/store/BatchLane.ts"
import { collection, open, unchecked } from "../src/index.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"], index: ["name"] })

test("an insert, and the commit of a serializable transaction, take a timestamp and one request", async () => {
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
  expect(await tripsOf((i) => db.in(users).insert(i, { email: i, name: "a" }))).toEqual(["timestamp", "prewrite"])
  const body = async (tx) => {
    await tx.in(users).put(100, { found: await tx.in(users).by("name", "a").toArray() })
    reset()
  }
  expect(await tripsOf(() => db.transaction(body, { isolation: "serializable" }))).toEqual(["timestamp", "prewrite"])
}, 60_000)
