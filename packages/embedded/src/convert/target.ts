/** Handles the files of a conversion's target that no engine writes. All functions throw on failure. */
import {
  chmodSync,
  constants,
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync
} from "node:fs"
import { dirname, join } from "node:path"
import { createEmptyFile, ensureFolder, makeDirectory, syncDirectory, syncFile, writeWholeFile } from "@reefkv/base"
import { type ConversionMark, readMarkerFile, replaceMarkerFile } from "@reefkv/engine"
import { keepOwner } from "../directory/createTarget.ts"
import { namesInPart } from "../directory/engines.ts"
import { verifyFileCopy } from "../directory/verifyFileCopy.ts"

const markerName = "engine"
const idName = ".conversion"

/**
 * True if the target is absent or empty. An empty marker file, which a crash can leave behind, does not count as
 * content.
 */
export const isUnused = (target: string): boolean =>
  !existsSync(target) ||
  namesInPart(target).length === 0 ||
  (readMarkerFile(target) === "" && namesInPart(target).every((name) => /^engine(\.next(\.creating)?)?$/.test(name)))

/**
 * Saves the conversion's id in a file that remains after the marks are removed. An undo needs the id to distinguish the
 * target from another directory with the same data, such as a backup.
 */
export const writeConversionId = (target: string, id: string): void => writeWholeFile(join(target, idName), id)

export const hasConversionId = (target: string, id: string): boolean =>
  existsSync(join(target, idName)) && readFileSync(join(target, idName), "utf8") === id

/** Creates the folder `name` if it is absent, and marks it as unfinished, so that no release opens it. */
export const markUnfinished = (target: string, name: string, mark: ConversionMark): void => {
  const folder = join(target, name)
  for (const path of name === "" ? [] : [dirname(folder), folder]) {
    ensureFolder(path)
    makeDirectory(path)
  }
  // Create an empty marker first, which every release already refuses. So no store can start in a folder that contains
  // the temporary file of the real marker.
  if (readMarkerFile(folder) === undefined) createEmptyFile(join(folder, markerName))
  replaceMarkerFile(folder, mark)
}

/** Removes the mark at the top of a directory whose parts are in folders. */
export const removeTopMark = (target: string): void => {
  rmSync(join(target, markerName), { force: true })
  syncDirectory(target)
}

/** Deletes the work of an earlier attempt. The markers at the top and in the folders `parts` stay. */
export const clearTarget = (target: string, parts: ReadonlyArray<string>, folder = ""): void => {
  for (const name of namesInPart(join(target, folder))) {
    const path = join(folder, name)
    if (parts.some((part) => part === path || dirname(part) === path)) clearTarget(target, parts, path)
    else if (name !== markerName) rmSync(join(target, path), { recursive: true })
  }
  syncDirectory(join(target, folder))
}

/** Copies files, folders and symbolic links with their modes, syncs them, and reads the files back. */
export const copyFiles = (source: string, target: string, paths: ReadonlyArray<string>): void => {
  const copies = paths.map((path) => {
    const [from, to] = [join(source, path), join(target, path)]
    const stats = lstatSync(from)
    if (stats.isSymbolicLink()) symlinkSync(readlinkSync(from), to)
    else if (stats.isDirectory()) mkdirSync(to, { mode: 0o700 })
    else {
      copyFileSync(from, to, constants.COPYFILE_EXCL)
      // Make the copy writable for now, because a sync needs write access.
      chmodSync(to, 0o600)
      syncFile(to)
      verifyFileCopy(from, to)
    }
    return { stats, to }
  })
  for (const { stats, to } of copies.toReversed()) {
    if (!stats.isSymbolicLink()) chmodSync(to, stats.mode & 0o777)
    keepOwner(to, stats)
  }
  for (const folder of new Set(copies.map(({ to }) => dirname(to)))) syncDirectory(folder)
}
