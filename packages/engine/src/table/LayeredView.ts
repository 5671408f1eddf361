/** Reads of an engine's whole state: the memtables from the newest to the oldest, and then the files. */
import type { ColumnFamily } from "../ColumnFamily.ts"
import { type ReadView, type ScanOptions, type VersionRow, type Visit, versionBytes } from "../Engine.ts"
import { newBytes } from "../slab.ts"
import { compareBytes } from "../tree/index.ts"
import type { FamilyTable } from "./FamilyTable.ts"
import type { TableState } from "./MemTable.ts"
import { Overlay } from "./Overlay.ts"
import { deleted } from "./Writes.ts"

/** Returns false to stop the scan. `hasReadAhead` is true if the next row costs no further read, so that a seek would gain nothing. */
export type VisitRow<V> = (key: Uint8Array, value: V, hasReadAhead: boolean) => boolean

/** A value that is expensive or corrupt can be passed as a function, which is called only if the value is needed. */
export type FileValue = Uint8Array | (() => Uint8Array)
export interface FileRow {
  readonly key: Uint8Array
  readonly value: FileValue
}

/** One state of an engine's files. It has the optional methods if they are faster than a call for each key. */
export interface FileView {
  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined
  getMany?(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined>
  /** The first row at or after each start. */
  firstRows?(cf: ColumnFamily, starts: ReadonlyArray<Uint8Array>): Array<FileRow | undefined>
  /** Visits rows until `visit` returns false. `limit` is only the expected number of rows, because a memtable may hide some. */
  scan(cf: ColumnFamily, options: ScanOptions, visit: VisitRow<FileValue>): void
}

const noBytes = new Uint8Array(0)

/** The end of the range with all versions of a key. */
const afterVersions = (key: Uint8Array): Uint8Array => {
  const end = newBytes(key.length + versionBytes + 1)
  end.set(key)
  return end.fill(0xff, key.length, -1)
}

const isVersionOf = (key: Uint8Array, versioned: Uint8Array): boolean => {
  if (versioned.length !== key.length + versionBytes) return false
  for (let at = key.length - 1; at >= 0; at--) if (key[at] !== versioned[at]) return false
  return true
}

/** The part of a scan that begins at `bound`: its new start, or its new end in reverse. Undefined if that part is empty. */
export const restOfScan = (options: ScanOptions, bound: Uint8Array): ScanOptions | undefined => {
  // As a start, the empty bound stands for +∞. As an end, it has no key below it.
  if (bound.length === 0) return undefined
  const rest = options.reverse === true ? { ...options, end: bound } : { ...options, start: bound }
  return rest.end.length > 0 && compareBytes(rest.start, rest.end) >= 0 ? undefined : rest
}

/** Merges the rows that `scanFile` visits with the entries of the memtables, until `onRow` or `onEntry` returns false. */
export const mergeScan = <V>(
  overlay: Overlay,
  options: ScanOptions,
  scanFile: (rest: ScanOptions, visit: VisitRow<V>) => void,
  onRow: (key: Uint8Array, value: V) => boolean,
  onEntry: (key: Uint8Array, value: Uint8Array) => boolean
): void => {
  let goesOn = true
  let rest: ScanOptions | undefined = options
  const visitEntry = (): void => {
    const key = overlay.key!
    const value = overlay.value()
    overlay.next()
    goesOn = value === deleted || onEntry(key, value)
  }
  const visitRow: VisitRow<V> = (key, value, hasReadAhead) => {
    while (goesOn && overlay.isBefore(key)) visitEntry()
    if (!goesOn) return false
    const hidden = overlay.rangeAt(key)
    if (hidden !== undefined) {
      // The files keep the rows of a deleted range until its memtable is flushed. The scan seeks past them.
      if (!hasReadAhead) rest = restOfScan(options, options.reverse === true ? hidden.start : (hidden.end ?? noBytes))
      return hasReadAhead
    }
    if (overlay.key !== undefined && compareBytes(overlay.key, key) === 0) visitEntry()
    else goesOn = onRow(key, value)
    return goesOn
  }
  while (rest !== undefined) {
    const part = rest
    rest = undefined
    scanFile(part, visitRow)
  }
  while (goesOn && overlay.key !== undefined) visitEntry()
}

export class LayeredView implements ReadView {
  private readonly memtables: () => ReadonlyArray<TableState>
  /** An engine that replaces its file replaces this view too. */
  file: FileView
  /** The number of running scans. */
  scanning = 0

  /** `memtables` is called before each read, and throws if the view is closed. */
  constructor(memtables: () => ReadonlyArray<TableState>, file: FileView) {
    this.memtables = memtables
    this.file = file
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const written = writtenIn(this.memtables(), cf, key)
    if (written === undefined) return this.file.get(cf, key)
    return written === deleted ? undefined : written
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    const { file } = this
    const memtables = this.memtables()
    const values: Array<Uint8Array | undefined> = []
    const others: Array<Uint8Array> = []
    for (let i = 0; i < keys.length; i++) {
      values.push(writtenIn(memtables, cf, keys[i]!))
      if (values[i] === undefined) others.push(keys[i]!)
    }
    const inFile = file.getMany?.(cf, others) ?? others.map((key) => file.get(cf, key))
    for (let i = 0, next = 0; i < keys.length; i++)
      values[i] = values[i] === deleted ? undefined : (values[i] ?? inFile[next++])
    return values
  }

  firstVersions(keys: ReadonlyArray<Uint8Array>): Array<VersionRow | undefined> {
    const { file } = this
    if (file.firstRows === undefined) return keys.map((key) => this.scanFirstVersion(key))
    const families = familiesIn(this.memtables(), "write")
    const onlyInFile =
      families.length === 0
        ? keys
        : keys.filter((key) => Overlay.of(families, key, afterVersions(key), false) === undefined)
    const inFile = file.firstRows("write", onlyInFile)
    const rows: Array<VersionRow | undefined> = []
    for (let i = 0, next = 0; i < keys.length; i++) {
      const key = keys[i]!
      rows.push(key === onlyInFile[next] ? versionIn(inFile[next++], key) : this.scanFirstVersion(key))
    }
    return rows
  }

  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    const { end, keyOnly = false, limit, reverse = false, start } = options
    if (!(limit >= 0)) throw new Error(`scan: limit ${limit}`)
    const families = familiesIn(this.memtables(), cf)
    if (limit === 0) return
    let left = limit
    const emit = (key: Uint8Array, value: FileValue): boolean =>
      visit(key, keyOnly ? noBytes : typeof value === "function" ? value() : value) !== false && --left > 0
    const overlay = Overlay.of(families, start, end.length === 0 ? undefined : end, reverse)
    this.scanning++
    try {
      if (overlay === undefined) this.file.scan(cf, options, emit)
      else mergeScan(overlay, options, (rest, visitRow) => this.file.scan(cf, rest, visitRow), emit, emit)
    } finally {
      this.scanning--
    }
  }

  private scanFirstVersion(start: Uint8Array): VersionRow | undefined {
    let first: VersionRow | undefined
    this.scan("write", { start, end: afterVersions(start), limit: 1 }, (key, value) => {
      first = { key, value }
    })
    return first
  }
}

const versionIn = (row: FileRow | undefined, key: Uint8Array): VersionRow | undefined => {
  if (row === undefined || !isVersionOf(key, row.key)) return undefined
  return { key: row.key, value: typeof row.value === "function" ? row.value() : row.value }
}

/** Those that are not empty. */
const familiesIn = (memtables: ReadonlyArray<TableState>, cf: ColumnFamily): Array<FamilyTable> => {
  const families: Array<FamilyTable> = []
  for (const { [cf]: family } of memtables) if (family.sorted.count + family.ranges.count > 0) families.push(family)
  return families
}

/** `deleted` if the key was deleted, undefined if no memtable knows it. */
const writtenIn = (memtables: ReadonlyArray<TableState>, cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined => {
  for (const memtable of memtables) {
    const value = memtable[cf].get(key)
    if (value !== undefined) return value
  }
  return undefined
}
