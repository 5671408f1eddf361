import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { restartAdvice, unreadableRange } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { checksToClearNote, writeDamageNote } from "../../src/directory/damageNote.ts"

const ofDigests = unreadableRange("default", { start: EMPTY, end: EMPTY }, "malformed").message
const ofPages = `checking data.db: ${restartAdvice}a page is unreadable or corrupt: Failed to read ptrmap key=3`
const ofScan = `reading write: ${restartAdvice}malformed`

test.each([
  [[ofDigests], ["digests"]],
  [[ofPages], ["pages"]],
  [[ofScan], ["scan"]],
  [[`reading the raft log: ${restartAdvice}malformed`], []],
  [[`writing to data.db: ${restartAdvice}malformed`], ["digests", "pages"]],
  [
    [ofPages, ofDigests, ofPages, ofDigests],
    ["pages", "digests"]
  ],
  [["a lost write", ofScan], undefined]
])("a note needs the checks that have raised it (%#)", (messages, checks) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-notes-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  mkdirSync(join(directory, "scheduler"))
  for (const message of messages) writeDamageNote(directory, message)
  expect(checksToClearNote(directory)).toEqual(checks)
})
