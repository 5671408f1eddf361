/** The bounds of what the owner of a directory keeps for other processes, on a time that the test sets. */
import { afterAll, expect, test } from "bun:test"
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { composeTimestamp, kvrpcpb } from "@reefkv/wire"
import { createGuestLock } from "../../src/directory/guestLock.ts"
import { Outages, recoveryMs, withLongerLocks } from "../../src/host/Outages.ts"
import { awaitGuestMsMax, GuestList } from "../../src/sharing/owner/GuestList.ts"
import { RememberedHistory, rememberMs } from "../../src/sharing/owner/RememberedHistory.ts"
import { WriteLog } from "../../src/sharing/owner/WriteLog.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-sharing-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const newDirectory = () => {
  const directory = mkdtempSync(join(root, "d"))
  mkdirSync(join(directory, "scheduler"))
  return directory
}
const day = 86_400_000

test("a long history is forgotten after an hour without its process, and not while a guest is awaited", () => {
  const directory = newDirectory()
  new RememberedHistory(directory, 0).update(day, true, 0)
  const history = new RememberedHistory(directory, 0)
  expect(history.update(0, true, rememberMs)).toBe(day)
  history.onGiven()
  expect(history.update(1_000, false, 2 * rememberMs)).toBe(day)
  expect(new RememberedHistory(directory, 0).update(0, true, rememberMs + 1)).toBe(0)
  expect(new RememberedHistory(directory, 0).update(0, true, 0)).toBe(0)
})

test("a living guest holds all versions, but not for ever", () => {
  const directory = newDirectory()
  const guest = createGuestLock(directory)
  let nowMs = 0
  const list = new GuestList(directory, [], () => nowMs)
  nowMs = awaitGuestMsMax
  expect(list.holdsVersions).toBe(true)
  nowMs++
  expect(list.holdsVersions).toBe(false)
  guest.end()
})

test("a guest counts as living after its lock file is deleted, and leaves no file", () => {
  const directory = newDirectory()
  const guest = createGuestLock(directory)
  rmSync(join(directory, "scheduler", `guest-${guest.id}.lock`))
  expect(new GuestList(directory, [], () => 0).isAwaiting).toBe(true)
  guest.end()
  expect(readdirSync(join(directory, "scheduler"))).toEqual([])
})

test("locks live longer by the time that the owner was blocked, until guests could send heartbeats", () => {
  let nowMs = 0
  const outages = new Outages(() => nowMs)
  const runBatched = ({ value }, _, done) =>
    done({ case: "checkTxnStatus", value: { lockTtl: 3_000, asked: value.currentTs } })
  const storage = withLongerLocks({ runBatched }, () => outages.check())
  const check = () => {
    const value = kvrpcpb.CheckTxnStatusRequest.create({ currentTs: composeTimestamp(20_000, 0) })
    const replies = []
    storage.runBatched({ case: "checkTxnStatus", value }, 0, (reply) => replies.push(reply.value))
    return replies
  }
  nowMs = 8_000
  expect(check()).toEqual([{ lockTtl: 11_000, asked: composeTimestamp(12_000, 0) }])
  for (; nowMs < 8_000 + recoveryMs; nowMs += 100) outages.check()
  expect(check()).toEqual([{ lockTtl: 3_000, asked: composeTimestamp(20_000, 0) }])
})

test("the next owner knows the writes of living guests, also after a cut line, and never guesses without the file", () => {
  const path = join(newDirectory(), "log")
  const begun = { isSwap: false, request: "" }
  const log = new WriteLog(path, new Set())
  for (const guest of ["living", "dead"]) {
    log.add(guest, 1)
    for (const write of [1, 2, 3]) log.set(guest, write, begun)
    log.set(guest, 1, "applied")
    log.set(guest, 2, "not-applied")
  }
  log.close()
  appendFileSync(path, '["living",3,"app')
  const next = new WriteLog(path, new Set(["living"]))
  expect(next.begun().length).toBe(1)
  expect([1, 2, 3, 4].map((write) => next.outcome("living", write))).toEqual([
    "applied",
    "not-applied",
    "unknown",
    "not-applied"
  ])

  rmSync(path)
  const without = new WriteLog(path, new Set(["living"]))
  without.add("living", 5)
  expect([4, 5].map((write) => without.outcome("living", write))).toEqual(["unknown", "not-applied"])
  without.remove("living")
  expect(existsSync(path)).toBe(false)
})

test("the record of writes stays small", () => {
  const path = join(newDirectory(), "log")
  const log = new WriteLog(path, new Set())
  log.add("guest", 1)
  const request = "a".repeat(500_000)
  for (let write = 1; write <= 30; write++) {
    log.onWriteHeader("guest", { write, oldestOpen: write })
    log.set("guest", write, { isSwap: false, request })
    log.set("guest", write, "applied")
  }
  log.close()
  expect(statSync(path).size).toBeLessThan(5_000_000)
  expect(new WriteLog(path, new Set(["guest"])).outcome("guest", 30)).toBe("applied")
})
