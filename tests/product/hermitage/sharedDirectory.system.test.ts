/** The transactions of each case take turns between the owner of a directory and a guest, which reaches it through a socket. */
import { expect, test } from "bun:test"
import { makeWorkplace } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { checkReports } from "../checkReports.ts"
import { testTable } from "./testTable.ts"

const openShared = async () => {
  const workplace = makeWorkplace()
  const owner = await open(workplace.directory)
  // A thread uses one store for all its `open` calls of a directory. Without that record it connects, as another process does.
  const directories = Symbol.for("reefkv/directories/2")
  const opened = globalThis[directories]
  globalThis[directories] = new Map()
  const guest = await open(workplace.directory).finally(() => {
    globalThis[directories] = opened
  })
  expect(() => advanceClock(guest, "0ms")).toThrow("another process or thread owns the directory")
  return {
    databases: [owner, guest],
    ttlMs: 60_000,
    pass: async (ms) => advanceClock(owner, `${ms}ms`),
    [Symbol.asyncDispose]: async () => {
      await guest.close()
      await owner.close()
      await workplace[Symbol.asyncDispose]()
    }
  }
}

testTable("in a shared directory", openShared)

test("a guest sorts, sums, groups and joins", async () => {
  await using shared = await openShared()
  const [owner, guest] = shared.databases
  await checkReports(guest, owner)
}, 120_000)
