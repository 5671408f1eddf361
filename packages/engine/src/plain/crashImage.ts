/** The files of an open engine as a killed process leaves them. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { codeOf } from "@reefkv/disk"

/** By relative path. A folder has no bytes. */
export type CrashImage = ReadonlyMap<string, { readonly inode: number; readonly bytes: Uint8Array | undefined }>

/** Threads of the engine may change files meanwhile. So they are read until two images agree, at most this often. */
const attemptsMax = 200

const changedNames = (a: CrashImage, b: CrashImage): Array<string> =>
  [...new Set([...a.keys(), ...b.keys()])].filter((name) => {
    const [x, y] = [a.get(name), b.get(name)]
    return (
      x?.inode !== y?.inode ||
      (x?.bytes !== undefined && y?.bytes !== undefined && Buffer.compare(x.bytes, y.bytes) !== 0)
    )
  })

export const readImage = (directory: string): CrashImage => {
  const read = (): CrashImage =>
    new Map(
      readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => {
        const stats = statSync(join(directory, name))
        return [name, { inode: stats.ino, bytes: stats.isFile() ? readFileSync(join(directory, name)) : undefined }]
      })
    )
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      const image = read()
      if (changedNames(image, read()).length === 0) return image
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error
    }
  }
  throw new Error(`the files in ${directory} change all the time`)
}

export const writeImage = (image: CrashImage, directory: string): void => {
  for (const [name, { bytes }] of image) if (bytes === undefined) mkdirSync(join(directory, name), { recursive: true })
  for (const [name, { bytes }] of image) if (bytes !== undefined) writeFileSync(join(directory, name), bytes)
}

/**
 * The states that a crash between two images can leave. They are known only if the sole difference is an append to a
 * file.
 */
export const tornImages = (before: CrashImage, after: CrashImage): Array<CrashImage> => {
  const [name, ...others] = changedNames(before, after)
  if (name === undefined || others.length > 0) return []
  const [old, grown] = [before.get(name), after.get(name)]
  if (old?.bytes === undefined || grown?.bytes === undefined || old.inode !== grown.inode) return []
  const { bytes, inode } = grown
  const from = old.bytes.length
  if (Buffer.compare(old.bytes, bytes.subarray(0, from)) !== 0) return []
  const lengths = [from + 1, Math.floor((from + bytes.length) / 2), bytes.length - 1]
  return lengths.map((length) => new Map(after).set(name, { inode, bytes: bytes.subarray(0, length) }))
}
