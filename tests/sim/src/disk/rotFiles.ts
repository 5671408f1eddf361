/**
 * Changes the same stored bytes on a memory disk and in SQLite files. Both engines must then give the same answers for all
 * of their data.
 *
 * Files are changed while they are closed. In `raft.db`, a row keeps its checksum, and one byte that the checksum covers
 * changes. In `data.db`, a flip in a key takes the key's whole leaf. A flip in a value takes only that value, as if it
 * had its own row, because the memory disk has no leaves.
 */
import { Database } from "bun:sqlite"
import { join } from "node:path"
import { columnFamilies, EngineError } from "@reefkv/engine"
import { hex } from "@reefkv/engine/testing"
import type { MemoryDisk } from "@reefkv/engine-memory"
import { allEntries, type Content, type DiskFlip, flipMemory, type Open, placeOf } from "@reefkv/sim"
import { changeRows, damageLeaf } from "../../../../packages/engine-sqlite/src/testingBlocks.ts"

/**
 * Applies the flips to both the memory disk and the SQLite files, at most once per location. Returns the flips that
 * could be applied.
 */
export const flipBoth = (disk: MemoryDisk, directory: string, flips: ReadonlyArray<DiskFlip>): Array<DiskFlip> => {
  const changed = new Set<string>()
  return flips.filter((flip) => {
    const place = placeOf(flip)
    if (changed.has(place)) return false
    changed.add(place)
    if (!flipMemory(disk, flip)) return false
    if ("cf" in flip) flipData(join(directory, "data.db"), flip)
    else flipLog(join(directory, "raft.db"), flip)
    return true
  })
}

const flipData = (path: string, { cf, key, kind }: Extract<DiskFlip, { readonly cf: unknown }>): void => {
  if (kind === "value") changeRows(path, [{ type: "damagedValue", cf, key }])
  // An earlier flip may have damaged the leaf already.
  else damageLeaf(path, cf, key, "flip")
}

const flipLog = (path: string, flip: Extract<DiskFlip, { readonly groupId: unknown }>): void => {
  const db = new Database(path)
  try {
    // Select the newest row of an index, because older rows with overwritten entries may still exist.
    const newest = "seq = (SELECT max(seq) FROM raft_entry WHERE group_id = ? AND log_index = ?)"
    if (flip.kind === "entry") flipColumn(db, "raft_entry", "data", newest, [flip.groupId, flip.index], flip)
    else flipColumn(db, "raft_group", "state", "group_id = ?", [flip.groupId], flip)
  } finally {
    db.close()
  }
}

const flipColumn = (
  db: Database,
  table: string,
  column: string,
  where: string,
  place: Array<Uint8Array | number>,
  { byte, bits }: { readonly byte: number; readonly bits: number }
): void => {
  const row: unknown = db.query(`SELECT ${column} AS it FROM ${table} WHERE ${where}`).get(...place)
  const it = typeof row === "object" && row !== null && "it" in row ? row.it : undefined
  if (!(it instanceof Uint8Array)) throw new Error(`${table} has no ${column} at ${place}`)
  if (it.length === 0) {
    db.query(`UPDATE ${table} SET sum = sum + 1 - 2 * (sum % 2) WHERE ${where}`).run(...place)
    return
  }
  const changed = new Uint8Array(it)
  changed[byte % changed.length]! ^= bits
  db.query(`UPDATE ${table} SET ${column} = ? WHERE ${where}`).run(changed, ...place)
}

/** Reads every key and log entry listed in `content`, and returns each result or error as a line of text. */
export const verdicts = (
  { engine, raftLog }: Open,
  content: Content,
  flips: ReadonlyArray<DiskFlip>
): Array<string> => {
  const lines: Array<string> = []
  const say = (what: string, read: () => string): void => {
    lines.push(`${what}: ${answerOf(read)}`)
  }
  for (const cf of columnFamilies) {
    // If keys were corrupted, get only those keys. Whether reads of other keys notice the damage depends on the engine.
    const moved = flips.flatMap((flip) => (flip.kind === "key" && flip.cf === cf ? [flip.key] : []))
    for (const key of moved.length > 0 ? moved : content.keys.get(cf)!) {
      say(`get ${cf} ${hex(key)}`, () => {
        const value = engine.latest.get(cf, key)
        return value === undefined ? "nothing" : hex(value)
      })
    }
    say(`scan ${cf}`, () => {
      let entries = 0
      engine.latest.scan(cf, allEntries, () => {
        entries++
      })
      return String(entries)
    })
    // The scan of SQLite fails at the start of the key's leaf, and so may not reach a corrupt value before that key.
    if (moved.length > 0) lines.push(lines.pop()!.replace(/(corrupt) .*/, "$1"))
  }
  say("groups", () => raftLog.groups().join())
  for (const { groupId, first, last } of content.groups) {
    say(`group ${groupId}`, () => {
      const group = raftLog.group(groupId)
      if (group === undefined) return "nothing"
      const { truncated, lastIndex, lastTerm, state } = group
      return `${truncated.index}/${truncated.term} to ${lastIndex}/${lastTerm}, ${state === undefined ? "no state" : hex(state)}`
    })
    for (let index = first; index <= last; index++) {
      say(`entry ${index} of ${groupId}`, () => {
        const [entry] = raftLog.entries(groupId, index, index + 1, 1)
        return entry === undefined ? "nothing" : `${entry.term} ${entry.kind} ${hex(entry.data)}`
      })
    }
    if (first <= last) {
      say(`entries of ${groupId}`, () =>
        String(raftLog.entries(groupId, first, last + 1, Number.MAX_SAFE_INTEGER).length)
      )
    }
  }
  return lines
}

/**
 * Returns the result of a read, or the fields of its EngineError. The error's message is left out, because it differs
 * between the engines.
 */
const answerOf = (read: () => string): string => {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof EngineError)) throw error
    const { reason, cf, key, groupId } = error
    return `${reason}${cf === undefined || key === undefined ? "" : ` ${cf} ${hex(key)}`}${groupId === undefined ? "" : ` group ${groupId}`}`
  }
}
