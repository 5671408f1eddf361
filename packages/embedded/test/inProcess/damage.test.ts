import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { damagedRange, unreadableRange } from "@reefkv/engine/internal"
import { EMPTY } from "@reefkv/wire"
import { forgetFailedRead, readDamageNotes } from "../../src/directory/damageNote.ts"
import { Damage } from "../../src/inProcess/Damage.ts"

test("a failed write is reported as a stop of the store, and not as damaged data", () => {
  const reported: Array<string> = []
  new Damage((message) => reported.push(message)).onStopped("writing: the disk is full")
  expect(reported).toEqual(["the store has stopped: writing: the disk is full"])
})

test("the next start deletes the note of a failed read, but never that of a lost write", () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-notes-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  mkdirSync(join(directory, "scheduler"))
  const damage = new Damage(() => {}, directory)
  const all = { start: EMPTY, end: EMPTY }
  const notes = () => readDamageNotes(directory).map(({ message }) => message)
  damage.onSchedulerRecords(unreadableRange("default", all, "a failed read"))
  expect(notes()).toEqual([expect.stringContaining("cannot be read")])
  forgetFailedRead(directory)
  expect(notes()).toEqual([])
  damage.onSchedulerRecords(damagedRange("default", all, "a lost write"))
  damage.onSchedulerRecords(unreadableRange("default", all, "a failed read"))
  forgetFailedRead(directory)
  expect(notes()).toEqual([expect.stringContaining("a lost write")])
})
