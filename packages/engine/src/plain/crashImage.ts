/** Captures the files of an open engine, to simulate what a killed process leaves behind. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { codeOf } from "@reefkv/base"

/** The inode and content of each file, by relative path. For a folder, `bytes` is undefined. */
export type CrashImage = ReadonlyMap<string, { readonly inode: number; readonly bytes: Uint8Array | undefined }>

/**
 * The maximum number of attempts to capture an image. The engine's threads may be changing files, so the files are read
 * repeatedly until two images agree.
 */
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
 * Returns the states that a crash between two images can leave, with a torn write. The result is empty unless the only
 * difference between the images is an append to one file.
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
