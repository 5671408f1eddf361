/** The journals of a store's directory, and the damage that a power loss can do to them. */
import { closeSync, existsSync, openSync, readFileSync, statSync, truncateSync, writeSync } from "node:fs"
import { join } from "node:path"
import type { Rng } from "@reefkv/sim"

export const journalOf = (directory: string): string => join(directory, "data.journal0")
export const logJournalOf = (directory: string): string => join(directory, "raft.journal0")
export const lengthOf = (path: string): number => (existsSync(path) ? statSync(path).size : 0)

/**
 * Returns the bytes of `raft.db` and its write-ahead log. Any commit to `raft.db` changes the result, even if a
 * checkpoint has emptied the write-ahead log since.
 */
export const logDatabaseBytes = (directory: string): Buffer => {
  const paths = ["raft.db", "raft.db-wal"].map((name) => join(directory, name))
  return Buffer.concat(paths.flatMap((path) => (existsSync(path) ? [readFileSync(path)] : [])))
}

/** Damages the end of a file as a power loss can: it is missing, or contains zeros or random bytes. */
export const loseTail = (path: string, at: number, rng: Rng): void => {
  const length = lengthOf(path)
  if (at >= length) return
  const kind = rng.pick(["gone", "zeros", "noise"] as const)
  if (kind === "gone") {
    truncateSync(path, at)
    return
  }
  const tail = new Uint8Array(length - at)
  if (kind === "noise") for (let i = 0; i < tail.length; i++) tail[i] = rng.below(256)
  // Make sure that the byte at `at` changes. An empty entry ends in zeros, so overwriting its end with zeros would
  // leave the record intact.
  if (tail[0] === readFileSync(path)[at]) tail[0]! ^= 1
  const fd = openSync(path, "r+")
  writeSync(fd, tail, 0, tail.length, at)
  closeSync(fd)
}
