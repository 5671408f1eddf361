/**
 * The parts of a data directory: the folders in which an engine has files. Paths are relative to the directory.
 *
 *    a store, or a scheduler                    "" (the directory itself)
 *    a node, or the cluster of `reefkv start`   scheduler, store, store-2, …
 *    an embedded database                       scheduler, store
 *
 * An embedded database of the first release also has `transactions/scheduler` and `transactions/store`.
 */
import { existsSync, lstatSync, realpathSync } from "node:fs"
import { basename, dirname, join, sep } from "node:path"
import { type ConversionMark, readMarkerFile } from "@reefkv/engine"
import { namesInPart, nodeMark, replacedFolder } from "../directory/engines.ts"
import { isFolder, isPartName, partFolders } from "../directory/partFolders.ts"
import { hasStage } from "../directory/staging.ts"

export interface Part {
  readonly name: string
  /** The engine of its files. */
  readonly kind: string
  readonly mark: ConversionMark | undefined
}

export const realPath = (path: string): string =>
  existsSync(path) || dirname(path) === path ? realpathSync(path) : join(realPath(dirname(path)), basename(path))

export const isInside = (path: string, directory: string): boolean => (path + sep).startsWith(realPath(directory) + sep)

/** Reads a part's marker file. Returns undefined if the folder has none. */
export const readPart = (directory: string, name: string): Part | undefined => {
  const marker = readMarkerFile(join(directory, name))
  if (marker === undefined) return undefined
  return typeof marker === "string"
    ? { name, kind: marker, mark: undefined }
    : { name, kind: marker.kind, mark: marker }
}

/** True if the part is the scheduler of an embedded database, which has no Raft log. */
export const lacksLog = (directory: string, { kind, name }: Part): boolean =>
  basename(name) === "scheduler" &&
  kind === "sqlite" &&
  !existsSync(join(directory, nodeMark)) &&
  !existsSync(join(directory, name, "raft.db"))

const refuseLonePart = (directory: string): void => {
  if (!isPartName(basename(directory))) return
  const parent = dirname(directory)
  const scheduler = readPart(parent, "scheduler")
  if (existsSync(join(parent, nodeMark)) || (scheduler !== undefined && lacksLog(parent, scheduler))) {
    throw new Error(`it is only one part of a node or an embedded database; convert ${parent}`)
  }
}

/** Returns the directory's parts. Throws if it is not a complete data directory. */
export const partsOf = (directory: string): ReadonlyArray<Part> => {
  if (!isFolder(directory)) throw new Error("there is no such directory")
  const whole = readPart(directory, "")
  if (whole !== undefined) {
    refuseLonePart(directory)
    return [whole]
  }
  if (hasStage(directory) || existsSync(join(directory, replacedFolder))) {
    throw new Error("a restore, a salvage or its first start as a node has not finished")
  }
  const names = partFolders(directory)
  if (!names.includes("scheduler") || !names.some((name) => name.startsWith("store"))) {
    throw new Error("it is not the data directory of a store, a node or an embedded database")
  }
  return names.map((name) => {
    const part = readPart(directory, name)
    if (part === undefined) throw new Error(`its folder ${name} has no file "engine"; start and stop it once`)
    return part
  })
}

const engineFile =
  /^((engine|format)(\.next)?(\.creating)?|data|raft|(data|raft|store)\.(db|journal\d|lock|owner|durable).*)$/
/** Matches sockets, locks and other files that have a meaning only while the process that created them runs. */
const processFile =
  /^(\.socket(-\w{6})?|\.knock|\.upgrading|\.node\.json|\.(node|restore)\.(lock|owner).*|guest-writes.*|guest-[\da-f-]{36}\..*)$/

/**
 * Lists the files and folders that no engine has written, such as backup reports and an application's own files. A
 * folder is listed before its contents.
 */
export const otherFiles = (directory: string, parts: ReadonlyArray<Part>): ReadonlyArray<string> => {
  const isPart = (path: string) => parts.some(({ name }) => name === path)
  const walk = (folder: string): ReadonlyArray<string> =>
    namesInPart(join(directory, folder)).flatMap((name) => {
      const path = join(folder, name)
      if (isPart(path) || parts.some((part) => dirname(part.name) === path)) return walk(path)
      if (isPart(folder) && engineFile.test(name)) return []
      if ((folder === "" || isPart(folder)) && processFile.test(name)) return []
      const stats = lstatSync(join(directory, path))
      if (!stats.isDirectory()) return stats.isFile() || stats.isSymbolicLink() ? [path] : []
      // Refuse a nested data directory, because a plain copy of a store would be a second voter with the same id.
      if (["engine", "format"].every((marker) => existsSync(join(directory, path, marker)))) {
        throw new Error(`its folder ${path} is another data directory; move it out first`)
      }
      return [path, ...walk(path)]
    })
  return walk("")
}
