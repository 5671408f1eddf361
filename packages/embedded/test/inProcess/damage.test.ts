import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { damagedRange, unreadableRange } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import { readDamageNotes } from "../../src/directory/damageNote.ts"
import { Damage } from "../../src/inProcess/Damage.ts"

test("a failed write is reported as a stop of the store, and not as damaged data", () => {
  const reported: Array<string> = []
  new Damage((message) => reported.push(message)).onStopped("writing: the disk is full")
  expect(reported).toEqual(["the store has stopped: writing: the disk is full"])
})

test("a start deletes the note of a failed read after a check that passes, but never that of a lost write", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-notes-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  mkdirSync(join(directory, "scheduler"))
  const damage = new Damage(() => {}, directory)
  const all = { start: EMPTY, end: EMPTY }
  const unreadable = unreadableRange("default", all, "a failed read")
  const notesAfterCheck = async (found, by = new Damage(() => {}, directory)) => {
    const engine = { digests: { verify: () => Effect.succeed({ next: undefined, found }) } }
    await Effect.runPromise(Effect.scoped(by.checkOldNote([{}, engine])))
    return readDamageNotes(directory).map(({ message }) => message)
  }
  damage.onSchedulerRecords(unreadable)
  expect(await notesAfterCheck([unreadable])).toEqual([expect.stringContaining("cannot be read")])
  // The note of this run can be about the Raft log, which the check does not read.
  expect(await notesAfterCheck([], damage)).toEqual([expect.stringContaining("cannot be read")])
  expect(await notesAfterCheck([])).toEqual([])
  damage.onSchedulerRecords(damagedRange("default", all, "a lost write"))
  damage.onSchedulerRecords(unreadable)
  expect(await notesAfterCheck([])).toEqual([expect.stringContaining("a lost write")])
})
