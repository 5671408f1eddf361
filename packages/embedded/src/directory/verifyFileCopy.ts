import { closeSync, openSync, readSync, rmSync } from "node:fs"

const pieceBytes = 1024 * 1024

/** Fills `buffer`, unless the file ends first. */
const readPiece = (fd: number, buffer: Buffer): Buffer => {
  let length = 0
  for (let read = -1; read !== 0 && length < buffer.length; length += read)
    read = readSync(fd, buffer, length, buffer.length - length, null)
  return buffer.subarray(0, length)
}

const withFile = <A>(path: string, use: (next: () => Buffer) => A): A => {
  const fd = openSync(path, "r")
  const buffer = Buffer.allocUnsafe(pieceBytes)
  try {
    return use(() => readPiece(fd, buffer))
  } finally {
    closeSync(fd)
  }
}

const haveSameBytes = (one: string, other: string): boolean =>
  withFile(one, (nextOfOne) =>
    withFile(other, (nextOfOther) => {
      for (;;) {
        const piece = nextOfOne()
        if (!piece.equals(nextOfOther())) return false
        if (piece.length === 0) return true
      }
    })
  )

/**
 * Compares a synced copy with its original, before the original is discarded. If they differ, deletes the copy and
 * throws.
 */
export const verifyFileCopy = (original: string, copy: string): void => {
  if (haveSameBytes(original, copy)) return
  rmSync(copy)
  throw new Error(`the copy ${copy} differs from ${original}, so it is not used; check the disk, and try again`)
}
