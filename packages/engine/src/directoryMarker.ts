/**
 * The markers of a data directory: a file `engine` with the engine's kind, and a file `format` with the version of the
 * data's format. They are checked before an engine creates or opens files. So a changed `[storage] engine` fails
 * instead of starting an empty store beside the old data, and a program does not misread what another release has
 * written.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { writeWholeFile, writeWholeFiles } from "@reefkv/disk/internal"
import { EngineError } from "./EngineError.ts"

const markerName = "engine"
const formatName = "format"

/**
 * The versions of the data's format that this program reads; it writes the newest. Raise `newest` with every change
 * that an older release would misread: of a store's records, log entries and values, of the scheduler's records, or of
 * an engine's rows. Raise `oldest` when a version cannot be read any more. SQLite's files have versions of their own,
 * for their tables.
 */
const dataFormat: { readonly oldest: number; readonly newest: number } = { oldest: 1, newest: 1 }
/**
 * The version of a RocksDB directory while it has a journal. A release that would ignore the journal, and lose its writes, refuses
 * this version. The next value of `newest` must be above it.
 */
const journalFormat = 2

/** Files that identify data of other databases. */
const foreignFiles: ReadonlyArray<readonly [name: string, owner: string]> = [
  ["CURRENT", "RocksDB or LevelDB"],
  ["data.mdb", "LMDB"],
  ["KEYREGISTRY", "badger"],
  ["MANIFEST", "badger"]
]

/** Files that only other engines of ReefKV create. They protect a store that has lost its marker. */
const filesOfOthers = (kind: string): ReadonlyArray<string> => {
  if (kind === "memory") return []
  if (kind === "sqlite") return ["raft/raft.db"]
  return kind === "rocksdb" ? ["data.lock"] : ["data.db", "store.lock"]
}

/** The kind of the engine that wrote the directory; undefined if it has no marker. */
export const readDirectoryMarker = (directory: string): string | undefined => {
  const marker = join(directory, markerName)
  return existsSync(marker) ? readFileSync(marker, "utf8").trim() : undefined
}

/**
 * Throws EngineError "other-engine" if the directory holds data of another engine, and "io" if the path is not a directory.
 * Accepts a path that does not exist, and the empty one of a store without files.
 */
export const checkDirectoryMarker = (directory: string, kind: string): void => {
  if (directory === "") return
  if (existsSync(directory) && !statSync(directory).isDirectory()) {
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
    throw new EngineError({
      reason: "other-engine",
      message: `the directory was written by engine "${found}" and cannot be opened by "${kind}"; set the engine back or choose another directory`,
      path: directory
    })
  }
  if (!existsSync(directory)) return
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
  const other = filesOfOthers(kind).find((name) => existsSync(join(directory, name)))
  if (other === undefined) return
  throw new EngineError({
    reason: "other-engine",
    message: `the directory holds ${other}, a file of another engine than "${kind}"; set the engine back or choose another directory`,
    path: directory
  })
}

/** The first directories had no file `format`: their version is 1. */
const readFormat = (directory: string): number => {
  const path = join(directory, formatName)
  return existsSync(path) ? Number(readFileSync(path, "utf8")) : 1
}

export const hasJournalMark = (directory: string): boolean => readFormat(directory) === journalFormat

export const setJournalMark = (directory: string, hasJournal: boolean): void => {
  if (hasJournalMark(directory) === hasJournal) return
  writeWholeFile(join(directory, formatName), `${hasJournal ? journalFormat : dataFormat.newest}\n`)
}

/** Throws "newer-version" or "older-version". */
const checkFormat = (directory: string, kind: string): void => {
  const { oldest } = dataFormat
  const newest = kind === "rocksdb" ? journalFormat : dataFormat.newest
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
 * Writes the markers that are absent, after the engine has created its files in the directory. A power loss can leave either one
 * alone. The engine has stored nothing by then, and its next start writes the other.
 */
export const writeDirectoryMarker = (directory: string, kind: string): void => {
  const markers = [
    [join(directory, formatName), `${dataFormat.newest}\n`],
    [join(directory, markerName), `${kind}\n`]
  ] as const
  writeWholeFiles(markers.filter(([path]) => !existsSync(path)))
}
