/**
 * Changes the same stored bytes on a memory disk and in SQLite files. Both engines must then give the same answers for all
 * of their data.
 *
 * Files are changed while they are closed. A row keeps its checksum, and one byte that the checksum covers changes. A
 * changed key stays between its neighbours, because a defect of the device does not move the row either.
 */
import { Database } from "bun:sqlite"
import { join } from "node:path"
import { type ColumnFamily, columnFamilies, EngineError } from "@reefkv/engine"
import { hex } from "@reefkv/engine/testing"
import type { MemoryDisk } from "@reefkv/engine-memory"
import { allEntries, type Content, type DiskFlip, flipMemory, type Open, placeOf } from "@reefkv/sim"
import { compareBytes } from "@reefkv/wire"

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
    // For a key, try the files first. The flip fails there if no changed key fits between the neighbouring keys, and
    // then the memory disk must stay unchanged too.
    return flip.kind === "key"
      ? flipFiles(directory, flip) && flipMemory(disk, flip)
      : flipMemory(disk, flip) && flipFiles(directory, flip)
  })
}

/**
 * Applies a flip to a store's files, which must be closed. Returns false if a key cannot be changed without leaving its
 * place in the sort order.
 */
const flipFiles = (directory: string, flip: DiskFlip): boolean => {
  const db = new Database(join(directory, "cf" in flip ? "data.db" : "raft.db"))
  try {
    switch (flip.kind) {
      case "value":
        flipColumn(db, `cf_${flip.cf}`, "value", "key = ?", [flip.key], flip)
        return true
      case "entry":
        // Select the newest row of this index, because older rows with overwritten entries may still exist.
        flipColumn(
          db,
          "raft_entry",
          "data",
          "seq = (SELECT max(seq) FROM raft_entry WHERE group_id = ? AND log_index = ?)",
          [flip.groupId, flip.index],
          flip
        )
        return true
      case "state":
        flipColumn(db, "raft_group", "state", "group_id = ?", [flip.groupId], flip)
        return true
      case "key":
        return flipKeyOf(db, flip.cf, flip.key)
    }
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

const flipKeyOf = (db: Database, cf: ColumnFamily, key: Uint8Array): boolean => {
  const neighbour = (sign: "<" | ">", order: "DESC" | "ASC"): Uint8Array | undefined => {
    const row: unknown = db.query(`SELECT key FROM cf_${cf} WHERE key ${sign} ? ORDER BY key ${order} LIMIT 1`).get(key)
    return typeof row === "object" && row !== null && "key" in row && row.key instanceof Uint8Array
      ? row.key
      : undefined
  }
  const [before, after] = [neighbour("<", "DESC"), neighbour(">", "ASC")]
  if (key.length === 0) return false
  for (let bits = 1; bits < 256; bits++) {
    const changed = new Uint8Array(key)
    changed[changed.length - 1]! ^= bits
    if (before !== undefined && compareBytes(before, changed) >= 0) continue
    if (after !== undefined && compareBytes(changed, after) >= 0) continue
    db.query(`UPDATE cf_${cf} SET key = ? WHERE key = ?`).run(changed, key)
    return true
  }
  return false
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
