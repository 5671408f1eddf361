/** Reads of an engine's whole state: the memtables from the newest to the oldest, and then the files. */
import type { ColumnFamily } from "../ColumnFamily.ts"
import {
  type CountOptions,
  type LiveCount,
  type ReadView,
  type ScanOptions,
  type VersionRow,
  type Visit,
  versionBytes
} from "../Engine.ts"
import { RowCursor, type VisitCursor } from "../RowCursor.ts"
import { visitAsCursor } from "../scanWithCursor.ts"
import { newBytes } from "../slab.ts"
import { compareBytes } from "../tree/node.ts"
import type { FamilyTable } from "./FamilyTable.ts"
import type { TableState } from "./MemTable.ts"
import { Overlay } from "./Overlay.ts"
import { deleted } from "./Writes.ts"

/** A value that is expensive or corrupt can be passed as a function, which is called only if the value is needed. */
export type FileValue = Uint8Array | (() => Uint8Array)
export interface FileRow {
  readonly key: Uint8Array
  readonly value: FileValue
}

/**
 * Reads one state of an engine's files. An engine implements the optional methods only if they are faster than one call
 * per key.
 */
export interface FileView {
  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined
  getMany?(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined>
  /**
   * Returns the first row at or after each key in `starts`. The result may be undefined instead if that row is not a
   * version of the key.
   */
  firstRows?(cf: "write", starts: ReadonlyArray<Uint8Array>): Array<FileRow | undefined>
  /** `ReadView.countLive` for the files together with `overlay`, which has no deleted range. */
  countLive?(options: CountOptions, overlay: Overlay): LiveCount | undefined
  /**
   * Visits rows until `visit` returns false. `limit` is only the expected number of rows, because a memtable may hide some. The bytes
   * of keys and values must never be overwritten, because `scan` hands out views of them. With `keyOnly` the value is ignored.
   */
  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void
}

/** A variant of `FileView` that passes each row as two arrays, which is simpler but slower than a cursor. */
export interface ScannedFileView extends Omit<FileView, "cursor"> {
  scan(cf: ColumnFamily, options: ScanOptions, visit: (key: Uint8Array, value: Uint8Array) => boolean): void
}

const noBytes = new Uint8Array(0)

/** The end of the range with all versions of a key. */
export const afterVersions = (key: Uint8Array): Uint8Array => {
  const end = newBytes(key.length + versionBytes + 1)
  end.set(key)
  return end.fill(0xff, key.length, -1)
}

const isVersionOf = (key: Uint8Array, versioned: Uint8Array): boolean => {
  if (versioned.length !== key.length + versionBytes) return false
  for (let at = key.length - 1; at >= 0; at--) if (key[at] !== versioned[at]) return false
  return true
}

/**
 * Returns the options for the rest of a scan from `bound` on. `bound` becomes the new start, or the new end in a
 * reverse scan. Returns undefined if the rest is empty.
 */
export const restOfScan = (options: ScanOptions, bound: Uint8Array): ScanOptions | undefined => {
  // An empty bound always leaves nothing: as a new start it stands for +∞, and as a new end it has no key below it.
  if (bound.length === 0) return undefined
  const rest = options.reverse === true ? { ...options, end: bound } : { ...options, start: bound }
  return rest.end.length > 0 && compareBytes(rest.start, rest.end) >= 0 ? undefined : rest
}

/** The opposite of `restOfScan`: the part of a scan before `bound`. */
const partOfScan = (options: ScanOptions, bound: Uint8Array): ScanOptions | undefined => {
  const reverse = options.reverse === true
  const part = restOfScan({ ...options, reverse: !reverse }, bound)
  return part && { ...part, reverse }
}

/**
 * Merges the rows that `scanFile` visits with the memtables' entries in `overlay`. Calls `onRow` for each visible row
 * of the files, and `onEntry` for each memtable entry that is not a deletion, while `overlay` is positioned at that
 * entry. Stops when either callback returns false.
 */
export const mergeScan = (
  overlay: Overlay,
  options: ScanOptions,
  scanFile: (rest: ScanOptions, visit: VisitCursor) => void,
  onRow: VisitCursor,
  onEntry: (key: Uint8Array) => boolean
): void => {
  const direction = options.reverse === true ? -1 : 1
  let goesOn = true
  const visitEntry = (): void => {
    goesOn = overlay.isDeleted || onEntry(overlay.key!)
    overlay.next()
  }
  /** Positive if the overlay's entry comes before the row. */
  const orderOf = (row: RowCursor): number => (overlay.key === undefined ? -1 : direction * row.compareKey(overlay.key))
  const visitRow: VisitCursor = (row) => {
    let order = orderOf(row)
    for (; goesOn && order > 0; order = orderOf(row)) visitEntry()
    if (!goesOn) return false
    if (order === 0) visitEntry()
    else goesOn = onRow(row)
    return goesOn
  }
  // The files keep the rows of a deleted range until its memtable is flushed. They may be damaged, so the scan must not
  // even reach them.
  for (let rest: ScanOptions | undefined = options; goesOn && rest !== undefined;) {
    const hidden = overlay.firstRange(rest.start, rest.end.length === 0 ? undefined : rest.end)
    const [near, far] = direction < 0 ? [hidden?.end, hidden?.start] : [hidden?.start, hidden?.end]
    const part = hidden === undefined ? rest : partOfScan(rest, near ?? noBytes)
    if (part !== undefined) scanFile(part, visitRow)
    rest = restOfScan(rest, far ?? noBytes)
  }
  while (goesOn && overlay.key !== undefined) visitEntry()
}

export class LayeredView implements ReadView {
  private readonly memtables: () => ReadonlyArray<TableState>
  /** The view of the files. An engine reassigns it when it replaces its file. */
  file: FileView | ScannedFileView
  /** The number of running scans. */
  scanning = 0

  /** `memtables` is called before each read, and throws if the view is closed. */
  constructor(memtables: () => ReadonlyArray<TableState>, file: FileView | ScannedFileView) {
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
    const memtables = this.memtables()
    const onlyInFile: Array<Uint8Array> = []
    for (let i = 0; i < keys.length; i++) if (!touchesVersions(memtables, keys[i]!)) onlyInFile.push(keys[i]!)
    const inFile = file.firstRows("write", onlyInFile)
    const rows: Array<VersionRow | undefined> = []
    for (let i = 0, next = 0; i < keys.length; i++) {
      const key = keys[i]!
      const isOnlyInFile = next < onlyInFile.length && key === onlyInFile[next]
      rows.push(isOnlyInFile ? versionIn(inFile[next++], key) : this.scanFirstVersion(key))
    }
    return rows
  }

  countLive(options: CountOptions): LiveCount | undefined {
    const { start } = options
    const end = options.end.length === 0 ? undefined : options.end
    const families = familiesIn(this.memtables(), "write")
    if (families.some(({ ranges }) => ranges.meets(start, end))) return undefined
    return this.file.countLive?.(options, new Overlay(families, start, end, false))
  }

  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    this.merge(cf, options, "copy", (row) => visit(row.key(), row.value()) !== false)
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    this.merge(cf, options, "view", visit)
  }

  /**
   * Scans the memtables and the files together. Pass "copy" if the visitor may keep a value, because a later memtable
   * reuses the memory of this memtable's values.
   */
  private merge(cf: ColumnFamily, options: ScanOptions, memtableValues: "copy" | "view", visit: VisitCursor): void {
    const { end, keyOnly = false, limit, reverse = false, start } = options
    if (!(limit >= 0)) throw new Error(`scan: limit ${limit}`)
    const families = familiesIn(this.memtables(), cf)
    if (limit === 0) return
    let left = limit
    const onRow: VisitCursor = (row) => {
      if (keyOnly) row.setValue(noBytes)
      else if (row.readValue !== undefined) row.setValue(row.readValue())
      return visit(row) && --left > 0
    }
    const overlay = Overlay.of(families, start, end.length === 0 ? undefined : end, reverse)
    this.scanning++
    try {
      if (overlay === undefined) this.scanFile(cf, options, onRow)
      else {
        const entry = new RowCursor()
        const onEntry = (key: Uint8Array): boolean => {
          entry.setKey(key)
          if (keyOnly) return onRow(entry)
          if (memtableValues === "copy") entry.setValue(overlay.value())
          else overlay.pointAtValue(entry)
          return onRow(entry)
        }
        mergeScan(overlay, options, (rest, visitRow) => this.scanFile(cf, rest, visitRow), onRow, onEntry)
      }
    } finally {
      this.scanning--
    }
  }

  private scanFile(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    const { file } = this
    if ("cursor" in file) file.cursor(cf, options, visit)
    else file.scan(cf, options, visitAsCursor(visit))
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

/** True if the memtables have written or deleted a version of the key. */
const touchesVersions = (memtables: ReadonlyArray<TableState>, key: Uint8Array): boolean => {
  for (let i = 0; i < memtables.length; i++) {
    const { ranges, sorted } = memtables[i]!.write
    if (ranges.count > 0 || (sorted.count > 0 && sorted.hasPrefix(key)))
      return Overlay.of(familiesIn(memtables, "write"), key, afterVersions(key), false) !== undefined
  }
  return false
}

/** The memtables' non-empty tables of this family. */
const familiesIn = (memtables: ReadonlyArray<TableState>, cf: ColumnFamily): Array<FamilyTable> => {
  const families: Array<FamilyTable> = []
  for (const { [cf]: family } of memtables) if (family.sorted.count + family.ranges.count > 0) families.push(family)
  return families
}

/** Returns `deleted` if the key is known to have no value, and undefined if the files must be searched. */
const writtenIn = (memtables: ReadonlyArray<TableState>, cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined => {
  for (const memtable of memtables) {
    const value = memtable[cf].get(key)
    if (value !== undefined) return value
  }
  return undefined
}
