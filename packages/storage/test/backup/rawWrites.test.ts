/** A backup takes its mark at one replica, and may ask another, whose engine batches end at other entries. */
import { expect, test } from "bun:test"
import type { RegionStatus, WriteCommand } from "@reefkv/core"
import { WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import * as fc from "fast-check"
import { RawWrites } from "../../src/command/RawWrites.ts"

const keys = [0, 1, 2, 3]
const entries = fc.array(
  fc.record({
    type: fc.constantFrom("put", "delete", "deleteRange"),
    key: fc.constantFrom(...keys),
    endsBatch: fc.boolean(),
    hasBackup: fc.constantFrom(true, true, true, false)
  }),
  { minLength: 1, maxLength: 12 }
)

test("a list has every key that has changed since a mark, wherever the replica's batches end", async () => {
  const listsAllChanges = fc.property(entries, fc.constantFrom(undefined, 200), (log, bytesMax) => {
    const engine = makeMemoryEngine()
    const tryRead = (_: number, read: () => void) => {
      read()
      return true
    }
    const writes = new RawWrites({ apiVersion: "DUAL", usualFamily: "raw", bytesMax, engine, tryRead, onWrite() {} })
    // Use up what a store lists without a backup.
    writes.onApply(2, [{ type: "delete", cf: "raw", key: new Uint8Array(1 << 20) }], undefined, 1)
    writes.onChange({ type: "removed", regionId: 2 })

    /** For each log index, the index of the put that each key has then. */
    const states: Array<ReadonlyArray<number | undefined>> = [keys.map(() => undefined)]
    let batch = new WriteBatch()
    for (const { endsBatch, hasBackup, key, type } of log) {
      const index = states.length
      const [start, end] = [Uint8Array.of(key), Uint8Array.of(key + 2)]
      const write: WriteCommand = { type, cf: "raw", key: start, value: start, start, end }
      if (type === "put") batch.put("raw", start, start)
      else if (type === "delete") batch.delete("raw", start)
      else batch.deleteRange("raw", start, end)
      const isWritten = (k: number) => k === key || (type === "deleteRange" && k === key + 1)
      states.push(states[index - 1].map((put, k) => (!isWritten(k) ? put : type === "put" ? index : undefined)))
      writes.onBackupKnown(hasBackup)
      writes.onApply(1, [write], batch, index)
      if (!endsBatch && index < log.length) continue
      Effect.runSync(engine.write(batch, { sync: false }))
      writes.onWritten()
      batch = new WriteBatch()
    }

    const status = { region: { id: 1 }, loadedIndex: 0, appliedIndex: log.length } as RegionStatus
    const isComplete = bytesMax === undefined && log.every(({ hasBackup }) => hasBackup)
    for (const [mark, state] of states.entries()) {
      const listed = writes.keysSince(status, mark, { start: EMPTY, end: EMPTY })?.map((key) => key[0])
      const changed = keys.filter((key) => state[key] !== states[log.length][key])
      if (listed !== undefined || isComplete) expect(listed, `since ${mark}`).toEqual(expect.arrayContaining(changed))
    }
  })
  await fc.assert(listsAllChanges, { numRuns: 300 })
})
