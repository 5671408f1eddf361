/** Decodes one B-tree page of SQLite, any byte of which may be wrong. */
import { pageBytes } from "../contract/options.ts"
import type { Pages } from "./Pages.ts"

export type Column = Buffer | string | number | null

export interface Cell {
  readonly rowId: number | undefined
  /** Empty if the record cannot be decoded. */
  readonly columns: ReadonlyArray<Column>
}

export interface TreePage {
  /** Empty for an interior page of a table with row ids. */
  readonly cells: Array<Cell>
  /** The page numbers of the children. In key order, `children[i]` comes before `cells[i]`. */
  readonly children: Array<number>
  /**
   * For each child except the last, the highest row id that the child may contain. Empty unless this is an interior
   * page of a table with row ids.
   */
  readonly lastRowIds: Array<number>
  /** True if the cells and free blocks fill the page exactly, which shows that no cell is missing. */
  isWhole: boolean
}

const types = { indexInterior: 2, tableInterior: 5, indexLeaf: 10, tableLeaf: 13 }
const fileHeadBytes = 100
const overflowBytes = pageBytes - 4
const localBytesMin = Math.floor(((pageBytes - 12) * 32) / 255) - 23
const localBytesMax = { table: pageBytes - 35, index: Math.floor(((pageBytes - 12) * 64) / 255) - 23 }
/** A column's size in bytes, indexed by its serial type. Blobs and texts have higher serial types. */
const numberBytes = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0]

const readVarint = (bytes: Buffer, cursor: { at: number }): number => {
  for (let value = 0, count = 1; ; count++) {
    const byte = bytes[cursor.at++] ?? 0
    if (count === 9) return value * 256 + byte
    value = value * 128 + (byte & 127)
    if (byte < 128) return value
  }
}

/** Reads a row id, which is a signed varint. A negative id takes all nine bytes, and needs BigInt arithmetic. */
const readRowId = (bytes: Buffer, cursor: { at: number }): number => {
  const start = cursor.at
  const value = readVarint(bytes, cursor)
  if (value < 2 ** 63) return value
  const high = bytes.subarray(start, start + 8).reduce((sum, byte) => sum * 128n + BigInt(byte & 127), 0n)
  return Number(BigInt.asIntN(64, high * 256n + BigInt(bytes[start + 8] ?? 0)))
}

/** Decodes the columns of a record. Floating-point numbers are not supported, because the tables contain none. */
const readColumns = (bytes: Buffer, start: number, end: number): ReadonlyArray<Column> => {
  const cursor = { at: start }
  const headEnd = start + readVarint(bytes, cursor)
  const columns: Array<Column> = []
  let at = headEnd
  while (cursor.at < headEnd) {
    const type = readVarint(bytes, cursor)
    const next = at + (numberBytes[type] ?? Math.floor((type - 12) / 2))
    if (next > end) return []
    if (type >= 12) columns.push(type % 2 === 0 ? bytes.subarray(at, next) : bytes.toString("utf8", at, next))
    else {
      // Integers are in two's complement.
      let value = type === 9 ? 1 : at < next && bytes[at]! >= 128 ? -1 : 0
      while (at < next) value = value * 256 + bytes[at++]!
      columns.push(type === 0 ? null : value)
    }
    at = next
  }
  return at === end ? columns : []
}

/**
 * Decodes a record that continues on overflow pages. If the chain is broken, the rest of the value is left as zeros, so
 * that the key can still be reported.
 */
const withOverflow = (pages: Pages, local: Buffer, first: number, length: number): ReadonlyArray<Column> => {
  if (length > Math.min(pages.count * pageBytes, 2 ** 30)) return []
  const record = Buffer.alloc(length)
  for (let at = local.copy(record), next = first; at < length && next !== 0;) {
    const page = pages.read(next)
    at += page.copy(record, at, 4)
    next = page.readUInt32BE(0)
  }
  return readColumns(record, 0, length)
}

/** Adds the cell at byte `start` to `page`, and returns its end. */
const readCell = (
  pages: Pages,
  bytes: Buffer,
  type: number,
  start: number,
  page: TreePage,
  onlyId?: number
): number => {
  const cursor = { at: start }
  if (type < types.indexLeaf) {
    page.children.push(bytes.readUInt32BE(start))
    cursor.at += 4
  }
  if (type === types.tableInterior) {
    page.lastRowIds.push(readRowId(bytes, cursor))
    return cursor.at
  }
  const length = readVarint(bytes, cursor)
  const rowId = type === types.tableLeaf ? readRowId(bytes, cursor) : undefined
  const most = rowId === undefined ? localBytesMax.index : localBytesMax.table
  const rest = localBytesMin + ((length - localBytesMin) % overflowBytes)
  const isLocal = length <= most
  const end = cursor.at + (isLocal ? length : (rest <= most ? rest : localBytesMin) + 4)
  if (end > pageBytes || (onlyId !== undefined && rowId !== onlyId)) return end
  const columns = isLocal
    ? readColumns(bytes, cursor.at, end)
    : withOverflow(pages, bytes.subarray(cursor.at, end - 4), bytes.readUInt32BE(end - 4), length)
  page.cells.push({ rowId, columns })
  return end
}

const decodePage = (pages: Pages, bytes: Buffer, head: number, onlyId?: number): TreePage => {
  const [type, count] = [bytes.readUInt8(head), bytes.readUInt16BE(head + 3)]
  const page: TreePage = { cells: [], children: [], lastRowIds: [], isWhole: false }
  if (!Object.values(types).includes(type)) return page
  const pointers = head + (type < types.indexLeaf ? 12 : 8)
  const starts = new Set<number>()
  let filled = bytes.readUInt16BE(head + 5) + bytes.readUInt8(head + 7)
  for (let at = pointers; at < Math.min(pointers + 2 * count, pageBytes); at += 2) {
    const start = bytes.readUInt16BE(at)
    if (start <= at || start > pageBytes - 4 || starts.has(start)) continue
    const end = readCell(pages, bytes, type, start, page, onlyId)
    if (end <= pageBytes) starts.add(start)
    filled += Math.max(4, end - start)
  }
  if (type < types.indexLeaf) page.children.push(bytes.readUInt32BE(head + 8))
  for (let last = 0, free = bytes.readUInt16BE(head + 1); free > last && free <= pageBytes - 4;) {
    filled += bytes.readUInt16BE(free + 2)
    last = free
    free = bytes.readUInt16BE(free)
  }
  page.isWhole = filled === pageBytes && starts.size === count
  return page
}

export const readTreePage = (pages: Pages, number: number): TreePage =>
  decodePage(pages, pages.read(number), number === 1 ? fileHeadBytes : 0)

/**
 * The cells of a leaf of a table with row ids, or none if the page is of another type. With `rowId`, the long records of
 * other rows are not read.
 */
export const readTableLeaf = (pages: Pages, number: number, rowId?: number): ReadonlyArray<Cell> => {
  const bytes = pages.read(number)
  return bytes[0] === types.tableLeaf ? decodePage(pages, bytes, 0, rowId).cells : []
}

export const isInterior = (pages: Pages, number: number): boolean =>
  [types.indexInterior, types.tableInterior].includes(pages.read(number).readUInt8(0))
