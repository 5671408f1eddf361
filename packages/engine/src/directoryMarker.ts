/**
 * The marker files of a data directory: `engine` contains the engine's kind, and `format` the version of the data
 * format. They are checked before an engine creates or opens files. A changed `[storage] engine` therefore fails
 * instead of starting an empty store beside the old data, and a program does not misread what another release has
 * written.
 *
 * A conversion to another engine replaces the kind with a `ConversionMark`. Every release refuses a directory whose
 * `engine` file contains anything but the expected kind, so the mark also stops releases that predate conversions.
 */
import { closeSync, lstatSync, openSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { codeOf, isPresent, replaceWholeFile, writeWholeFile, writeWholeFiles } from "@reefkv/base"
import { EngineError } from "./EngineError.ts"

const markerName = "engine"
const formatName = "format"

/**
 * The versions of the data's format that this program reads; a new directory gets the newest. Raise `newest` by two with
 * every change that an older release would misread: of a store's records, log entries and values, of the scheduler's
 * records, or of an engine's rows. Raise `oldest` when a version cannot be read any more. Version 3 may have wide values.
 *
 * A RocksDB directory has the next, even version while it has a journal. Releases that would ignore the journal and lose
 * its writes refuse that version.
 */
const dataFormat: { readonly oldest: number; readonly newest: number } = { oldest: 1, newest: 3 }

/** SQLite's marker stays at 1, because the version of `data.db` keeps older releases out. */
const newestOf = (kind: string): number => (kind === "sqlite" ? 1 : dataFormat.newest)

/** Files that identify data of other databases. */
const foreignFiles: ReadonlyArray<readonly [name: string, owner: string]> = [
  ["CURRENT", "RocksDB or LevelDB"],
  ["data.mdb", "LMDB"],
  ["KEYREGISTRY", "badger"],
  ["MANIFEST", "badger"]
]

/**
 * Returns the names of files that only ReefKV's other engines create. They identify a store that has lost its marker.
 */
const filesOfOthers = (kind: string): ReadonlyArray<string> => {
  if (kind === "memory") return []
  if (kind === "sqlite") return ["raft/raft.db"]
  return kind === "rocksdb" ? ["data.lock"] : ["data.db", "store.lock"]
}

export interface ConversionMark {
  /**
   * A conversion marks its source as "retired" when the copy is complete. Its target is "unfinished" until then, and
   * again after the conversion is undone.
   */
  readonly state: "retired" | "unfinished"
  /** The engine of the files in this directory. */
  readonly kind: string
  readonly source: string
  readonly target: string
  /** Identifies the conversion. All its marks have this id. */
  readonly id: string
}

/** Reads the `engine` file. Returns an engine's kind, a conversion mark, or undefined if the file is absent. */
export const readMarkerFile = (directory: string): string | ConversionMark | undefined => {
  const path = join(directory, markerName)
  if (!isPresent(path)) return undefined
  const text = readFileSync(path, "utf8").trim()
  const [, state, fields] = /^(retired|unfinished) conversion (\{.*\})$/s.exec(text) ?? []
  return fields === undefined ? text : { ...JSON.parse(fields), state }
}

/** Replaces the file `engine` durably. After a failure or a power loss it has the old or the new content. */
export const replaceMarkerFile = (directory: string, marker: string | ConversionMark): void => {
  const text =
    typeof marker === "string"
      ? marker
      : `${marker.state} conversion ${JSON.stringify(marker, ["kind", "source", "target", "id"])}`
  replaceWholeFile(join(directory, markerName), `${text}\n`)
}

/**
 * True if the marker file at `path` can carry a store's second lock, which outlasts the deletion of its lock file. An
 * exclusive lock needs write access, and on Windows it would block readers. A hard or symbolic link is not locked,
 * because a tool that saves space may have linked the equal markers of different stores.
 */
export const canLockMarker = (path: string): boolean => {
  const file = lstatSync(path, { throwIfNoEntry: false })
  if (process.platform === "win32" || file?.isFile() !== true || file.nlink !== 1) return false
  try {
    // `access` would check the rights of the real user, which is still root after `process.seteuid`.
    closeSync(openSync(path, "r+"))
    return true
  } catch (cause) {
    // A passing lack of descriptors must not leave the marker unlocked for as long as the store is open.
    if (["EMFILE", "ENFILE"].includes(codeOf(cause))) throw cause
    return false
  }
}

export const explainMark = ({ source, state, target }: ConversionMark): string =>
  state === "retired"
    ? `the directory is retired, because \`reefkv ctl convert\` has copied it to ${target}; use that directory. If the command was interrupted, run it again`
    : `the directory is the target of a conversion from ${source} that is unfinished or was undone; run \`reefkv ctl convert\` again to finish it`

/** The reason why a conversion prevents opening the directory, if there is one. */
export const conversionProblem = (directory: string): string | undefined => {
  // Ignore anything but a regular file, because an application may have its own folder named `engine` next to a node's
  // folders.
  const path = join(directory, markerName)
  const marker = isPresent(path) && statSync(path).isFile() ? readMarkerFile(directory) : undefined
  return typeof marker === "object" ? explainMark(marker) : undefined
}

const assumedKinds = new Map<string, string | undefined>()

/**
 * Lets a conversion open a directory whose `ConversionMark` keeps all other processes out. Until the returned function
 * is called, this thread reads the marker as `kind`. If `kind` is undefined, the directory counts as new, so an engine
 * creates its files.
 */
export const assumeMarker = (directory: string, kind: string | undefined): (() => void) => {
  assumedKinds.set(directory, kind)
  return () => void assumedKinds.delete(directory)
}

/** The kind of the engine that wrote the directory; undefined if it has no marker. Throws "other-store" if it has a `ConversionMark`. */
export const readDirectoryMarker = (directory: string): string | undefined => {
  if (assumedKinds.has(directory)) return assumedKinds.get(directory)
  const marker = readMarkerFile(directory)
  if (typeof marker !== "object") return marker
  throw new EngineError({ reason: "other-store", message: explainMark(marker), path: directory })
}

/**
 * Throws EngineError "other-engine" if the directory holds data of another engine, and "io" if the path is not a
 * directory. Accepts a path that does not exist, and the empty path, which a store without files uses.
 */
export const checkDirectoryMarker = (directory: string, kind: string): void => {
  if (directory === "") return
  if (isPresent(directory) && !statSync(directory).isDirectory()) {
    throw new EngineError({
      reason: "io",
      message: "a file is where the data directory should be; choose another path",
      path: directory
    })
  }
  const found = readDirectoryMarker(directory)
  if (found === kind) {
    checkFormat(directory, kind)
    return
  }
  if (found !== undefined) {
    const convertAdvice =
      kind === "memory" ? "" : ". To change the engine, use `reefkv ctl convert SOURCE TARGET --engine NAME`"
    throw new EngineError({
      reason: "other-engine",
      message: `the directory was written by engine "${found}" and cannot be opened by "${kind}"; set the engine back or choose another directory${convertAdvice}`,
      path: directory
    })
  }
  if (!isPresent(directory)) return
  const names = new Set(readdirSync(directory))
  for (const [name, owner] of foreignFiles) {
    if (names.has(name)) {
      throw new EngineError({
        reason: "other-engine",
        message: `the directory holds ${name}, a file of ${owner}; choose another directory for engine "${kind}"`,
        path: directory
      })
    }
  }
  const other = filesOfOthers(kind).find((name) => isPresent(join(directory, name)))
  if (other === undefined) return
  throw new EngineError({
    reason: "other-engine",
    message: `the directory holds ${other}, a file of another engine than "${kind}"; set the engine back or choose another directory`,
    path: directory
  })
}

/** Reads the format version. Directories of the earliest releases have no `format` file, and count as version 1. */
const readFormat = (directory: string): number => {
  const path = join(directory, formatName)
  return isPresent(path) ? Number(readFileSync(path, "utf8")) : 1
}

export const hasJournalMark = (directory: string): boolean => [2, 4].includes(readFormat(directory))

const writeFormat = (directory: string, version: number): void => {
  if (readFormat(directory) === version) return
  const path = join(directory, formatName)
  // A failure must not remove the file, because a directory without it has version 1.
  const write = isPresent(path) ? replaceWholeFile : writeWholeFile
  write(path, `${version}\n`)
}

/** Keeps an earlier release's format, which only `raiseFormat` changes. */
export const setJournalMark = (directory: string, hasJournal: boolean): void => {
  const version = readFormat(directory)
  const isNew = hasJournal && readDirectoryMarker(directory) === undefined
  const withoutJournal = isNew ? dataFormat.newest : hasJournalMark(directory) ? version - 1 : version
  writeFormat(directory, withoutJournal + (hasJournal ? 1 : 0))
}

/** True if the directory has a store or a scheduler whose `format` still lets release 0.14 in, and must not. */
export const hasEarlierFormat = (directory: string): boolean => {
  const kind = readMarkerFile(directory)
  if (typeof kind !== "string" || kind === "") return false
  const version = readFormat(directory)
  return version >= dataFormat.oldest && version < newestOf(kind)
}

/** Shuts earlier releases out, durably. The caller must hold the directory's lock. */
export const raiseFormat = (directory: string): void =>
  writeFormat(directory, dataFormat.newest + (hasJournalMark(directory) ? 1 : 0))

/** Throws EngineError "newer-version" or "older-version" if this program cannot read the directory's format. */
const checkFormat = (directory: string, kind: string): void => {
  const { oldest } = dataFormat
  const newest = newestOf(kind) + (kind === "rocksdb" ? 1 : 0)
  const version = readFormat(directory)
  if (version >= oldest && version <= newest) return
  const isOlder = version < oldest
  throw new EngineError({
    reason: isOlder ? "older-version" : "newer-version",
    message: isOlder
      ? `the data has format version ${version}, this program knows versions from ${oldest} to ${newest}; start it once with a release in between, which converts it`
      : `the data has format version ${version}, this program knows versions up to ${newest}; use the newer program`,
    path: directory
  })
}

/**
 * Writes any missing marker file, after the engine has created its own files in the directory. A power loss can leave
 * only one of the two markers. That is safe: the engine has stored nothing yet, and its next start writes the missing
 * marker.
 */
export const writeDirectoryMarker = (directory: string, kind: string): void => {
  // A conversion may have retired the directory between the caller's check and its lock. In that case this call throws.
  const isNew = readDirectoryMarker(directory) === undefined
  // An earlier release may have begun to create this store.
  if (isNew && kind !== "sqlite" && isPresent(join(directory, formatName))) raiseFormat(directory)
  const markers = [
    [join(directory, formatName), `${newestOf(kind)}\n`],
    [join(directory, markerName), `${kind}\n`]
  ] as const
  writeWholeFiles(markers.filter(([path]) => !isPresent(path)))
}
