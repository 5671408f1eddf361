/** Reads files on a disk that has unreadable sectors. */
import { closeSync, fstatSync, openSync, readSync, statSync } from "node:fs"
import { codeOf } from "@reefkv/base"
import { readAttemptsMax } from "../file/corruption.ts"

/** The operating system reads whole blocks of this size, so one bad sector makes its block unreadable. */
const blockBytes = 4096

export interface ReadBytes {
  /** The bytes that were read. Missing and unreadable bytes are filled with zeros, which fail every checksum. */
  readonly bytes: Buffer
  /** The parts of `bytes` that the disk could not read. */
  readonly holes: ReadonlyArray<readonly [start: number, end: number]>
}

/**
 * Opens a file, or returns undefined if it does not exist. `existsSync` is not used, because it would mistake an I/O
 * error for a missing file.
 */
export const openIfPresent = (path: string): number | undefined =>
  statSync(path, { throwIfNoEntry: false }) && openSync(path, "r")
export const sizeOf = (fd: number | undefined): number => (fd === undefined ? 0 : fstatSync(fd).size)

/**
 * Reads `length` bytes from offset `at`. After the first I/O error it continues block by block, so that only the
 * unreadable blocks are lost.
 */
export const readSectors = (fd: number | undefined, at: number, length: number): ReadBytes => {
  const bytes = Buffer.alloc(length)
  const holes: Array<readonly [number, number]> = []
  let hasFailed = false
  for (let done = 0, attempts = 0; fd !== undefined && done < length;) {
    const blockEnd = Math.min(length, done + blockBytes - ((at + done) % blockBytes))
    const end = hasFailed ? blockEnd : length
    try {
      const count = readSync(fd, bytes, done, end - done, at + done)
      if (count === 0) break
      done += count
    } catch (cause) {
      if (codeOf(cause) !== "EIO") throw cause
      hasFailed = true
      if (end > blockEnd || ++attempts < readAttemptsMax) continue
      holes.push([done, end])
      done = end
    }
    attempts = 0
  }
  return { bytes, holes }
}

/** Reads a whole file with `readSectors`. A missing file reads as empty. */
export const readFileSectors = (path: string): ReadBytes => {
  const fd = openIfPresent(path)
  try {
    return readSectors(fd, 0, sizeOf(fd))
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}
