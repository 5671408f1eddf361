/**
 * Reads the trees through one connection. Every block is verified against its parent, so every answer is verified.
 *
 * A read throws "corrupt" when it reaches a bad block or a damaged range, with the family and the bounds that the
 * parent gives it, or a bad value, with its key. It never reaches a block outside its own range.
 */
import {
  afterVersions,
  type ColumnFamily,
  type CountOptions,
  damagedRange,
  damagedRow,
  type EngineError,
  type FileRow,
  type FileView,
  type KeyRange,
  type LiveCount,
  type Overlay,
  RowCursor,
  type ScanOptions,
  type Skipped,
  unreadableRange,
  type VisitCursor,
  versionBytes
} from "@reefkv/engine"
import { isCorruptPage, wrongContent } from "../file/corruption.ts"
import { toEngineError } from "../file/sqliteError.ts"
import {
  type Block,
  type Bound,
  blockLimits,
  bytesAt,
  damagedBit,
  external,
  formBits,
  get48,
  idAt,
  isBelow,
  noBytes,
  rowsAt,
  sumAt,
  valueLength
} from "./Block.ts"
import type { BlockCache } from "./BlockCache.ts"
import {
  type BlockSource,
  type Finding,
  findingOfError,
  findingOfValue,
  markedCause,
  matchingBlock,
  readBlock,
  readJoined,
  readValue,
  readValues,
  type ValueRef,
  valueBatch,
  valueRefAt
} from "./BlockTable.ts"
import { LiveCounter, type Place } from "./countLive.ts"
import { setCutPut, setKey, setValue } from "./leafRows.ts"
import { Roots, rootAt } from "./Roots.ts"

/** A scan adds its first leaves to the cache. It reads further ones several at a time, and does not add them. */
const cachedLeavesMax = 4
const leavesAheadMax = 16
/** A read of many keys fetches the leaves of this many with one statement. */
const keysAtOnceMax = 32

export const errorOfFinding = (finding: Finding, path: string): EngineError => {
  const { cause, cf, end = noBytes, isUnreadable, isValue, start } = finding
  if (isValue) return damagedRow(cf, start, path)
  return (isUnreadable ? unreadableRange : damagedRange)(cf, { start, end }, cause, path)
}

export interface Totals {
  keys: number
  bytes: number
}

interface Scan {
  readonly cf: ColumnFamily
  readonly step: 1 | -1
  readonly keyOnly: boolean
  readonly mayCutPuts: boolean
  readonly row: RowCursor
  readonly visit: VisitCursor
  /** The expected number of further rows. */
  left: number
  leaves: number
  /** The number of external values that the next statement reads. */
  values: number
}

export class TreeReader implements FileView {
  /** Called before a read throws for a block that does not match its parent, or for a damaged range. */
  onBadBlock: ((finding: Finding) => void) | undefined
  private readonly source: BlockSource
  private readonly cache: BlockCache
  private readonly path: string
  private readonly check: () => void
  private roots: Roots | undefined
  private readonly found = new RowCursor()

  /** `check` runs before each read. It throws if the view is closed, and begins a read transaction if none is open. */
  constructor(source: BlockSource, cache: BlockCache, path: string, check: () => void) {
    this.source = source
    this.cache = cache
    this.path = path
    this.check = check
  }

  /** Must be called whenever the connection's read transaction ends. */
  onTransactionEnd(): void {
    this.roots = undefined
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const value = this.find(this.leafOf(cf, key), key)
    return isRef(value) ? this.value(cf, key, value) : value
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    const found: Array<Uint8Array | ValueRef | undefined> = []
    this.eachLeaf(cf, keys, (leaf, i) => void found.push(this.find(leaf, keys[i]!)))
    return this.withValues(found).map((value, i) => (isRef(value) ? this.value(cf, keys[i]!, value) : value))
  }

  firstRows(cf: "write", starts: ReadonlyArray<Uint8Array>): Array<FileRow | undefined> {
    const { found } = this
    const rows: Array<FileRow | undefined> = []
    const externals: Array<readonly [index: number, key: Uint8Array, ref: ValueRef]> = []
    this.eachLeaf(cf, starts, (leaf, i) => {
      rows.push(undefined)
      const at = leaf?.from(starts[i]) ?? 0
      if (leaf === undefined || at === leaf.count) rows[i] = this.scanFirstRow(cf, starts[i]!)
      else {
        setKey(leaf, at, found)
        if (setValue(leaf, at, found)) rows[i] = { key: found.key(), value: found.value() }
        else if (found.compareKey(starts[i]!, versionBytes) === 0)
          externals.push([i, found.key(), valueRefAt(leaf, leaf.tagAt(at))])
      }
    })
    if (externals.length === 0) return rows
    const values = this.values(externals.map(([, , ref]) => ref))
    for (const [n, [i, key, ref]] of externals.entries())
      rows[i] = { key, value: values[n] ?? (() => this.value(cf, key, ref)) }
    return rows
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    const { keyOnly = false, limit, mayCutPuts = false, reverse, start } = options
    const root = this.root(cf)
    const end = endOf(options)
    if (root === undefined || !isBelow(start, end)) return
    const step = reverse === true ? -1 : 1
    const scan: Scan = { cf, step, keyOnly, mayCutPuts, row: new RowCursor(), visit, left: limit, leaves: 0, values: 2 }
    this.scanChildren(root, start, end, scan)
  }

  countLive(options: CountOptions, overlay: Overlay): LiveCount | undefined {
    const child = (parent: Block, row: number) => this.child("write", parent, row)
    const counter = new LiveCounter({ child, readLeaves: (places) => this.readLeaves(places) }, options, overlay)
    return counter.run(this.root("write"))
  }

  /**
   * The rows of a range, and the bytes of their keys and values. It reads only the leaves at both ends. It does not
   * throw for a bad block, and counts all or none of its rows.
   */
  totals(cf: ColumnFamily, range: KeyRange): Totals {
    if (!isBelow(range.start, endOf(range))) return { keys: 0, bytes: 0 }
    const [before, all] = [this.totalsBelow(cf, range.start), this.totalsBelow(cf, endOf(range))]
    return { keys: all.keys - before.keys, bytes: all.bytes - before.bytes }
  }

  /** Returns the key of the range's `count`-th row, or undefined if the range has fewer rows. */
  skip(cf: ColumnFamily, range: KeyRange, count: number): Skipped | undefined {
    const last = count < 1 ? undefined : this.keyAt(cf, this.totalsBelow(cf, range.start).keys + count - 1)
    const isInside = last !== undefined && !isBelow(last, range.start) && isBelow(last, endOf(range))
    return isInside ? { last, keys: count } : undefined
  }

  /** Returns undefined for an empty family. */
  private root(cf: ColumnFamily): Block | undefined {
    const roots = this.currentRoots()
    try {
      return this.storedRoot(roots, cf)
    } catch (cause) {
      throw this.failure(cause, () => findingOfError({ cf, start: noBytes, end: undefined }, cause))
    }
  }

  /** Returns undefined for a range without rows. A leaf is valid until the next one is read (BlockCache.ts). */
  private child(cf: ColumnFamily, parent: Block, row: number): Block | undefined {
    try {
      if (parent.level === 1 && (parent.tag(row) & damagedBit) !== 0) throw wrongContent(markedCause)
      return this.storedChild(parent, row)
    } catch (cause) {
      throw this.childFailure(cf, parent, row, cause)
    }
  }

  private currentRoots(): Roots {
    this.check()
    try {
      this.roots ??= Roots.parse(this.source.readRoots())
      return this.roots
    } catch (cause) {
      throw toEngineError(cause, "reading data.db", this.path)
    }
  }

  private storedRoot({ generation, view }: Roots, cf: ColumnFamily): Block | undefined {
    const at = rootAt(cf)
    const id = get48(view, at + idAt)
    if (id === 0) return undefined
    return this.cache.inner(id, view.getInt32(at + sumAt, true), generation) ?? this.load(view, at)
  }

  private storedChild(parent: Block, row: number): Block | undefined {
    const { generation, view } = parent
    const at = parent.tagAt(row)
    const id = get48(view, at + idAt)
    if (id === 0) return undefined
    const sum = view.getInt32(at + sumAt, true)
    const cached = parent.level > 1 ? this.cache.inner(id, sum, generation) : this.cache.leaf(id, sum, generation)
    return cached ?? this.load(view, at)
  }

  private load(parent: DataView, at: number): Block {
    return this.cached(readBlock(this.source, parent, at))
  }

  private cached(block: Block): Block {
    block.readAt = this.roots?.generation ?? 0
    this.cache.add(block)
    return block
  }

  private failure(cause: unknown, finding: () => Finding): EngineError {
    if (!isCorruptPage(cause)) return toEngineError(cause, "reading data.db", this.path)
    const found = finding()
    if (!found.isValue && !found.isUnreadable) this.onBadBlock?.(found)
    return errorOfFinding(found, this.path)
  }

  private childFailure(cf: ColumnFamily, parent: Block, row: number, cause: unknown): EngineError {
    return this.failure(cause, () => {
      const start = parent.key(row)
      return findingOfError({ cf, start, end: this.boundAfter(cf, start, parent.level) }, cause)
    })
  }

  /** The upper bound of the child of a block at `level` that has the key. */
  private boundAfter(cf: ColumnFamily, key: Uint8Array, level: number): Bound {
    let end: Bound
    for (let block = this.root(cf); block !== undefined;) {
      const row = block.childOf(key)
      if (row + 1 < block.count) end = block.key(row + 1)
      block = block.level > level ? this.child(cf, block, row) : undefined
    }
    return end
  }

  private leafOf(cf: ColumnFamily, key: Uint8Array): Block | undefined {
    let block = this.root(cf)
    while (block !== undefined && block.level > 0) block = this.child(cf, block, block.childOf(key))
    return block
  }

  /** Visits the leaf of each key, in their order. The leaf is valid until the visitor returns or reads another. */
  private eachLeaf(
    cf: ColumnFamily,
    keys: ReadonlyArray<Uint8Array>,
    visit: (leaf: Block | undefined, i: number) => void
  ): void {
    if (keys.length === 1) visit(this.leafOf(cf, keys[0]!), 0)
    if (keys.length <= 1) return
    const root = this.root(cf)
    for (let from = 0; from < keys.length; from += keysAtOnceMax) {
      const places: Array<Place | undefined> = []
      for (let i = from; i < keys.length && places.length < keysAtOnceMax; i++) {
        let parent = root
        while (parent !== undefined && parent.level > 1) parent = this.child(cf, parent, parent.childOf(keys[i]!))
        places.push(parent && { parent, row: parent.childOf(keys[i]!) })
      }
      const leaves = this.readLeaves(places)
      for (let i = 0; i < places.length; i++) {
        const place = places[i]
        const leaf = leaves[i]
        if (leaf !== undefined && (i === 0 || leaf !== leaves[i - 1])) this.cached(leaf)
        visit(leaf ?? (place && this.child(cf, place.parent, place.row)), from + i)
      }
    }
  }

  private find(leaf: Block | undefined, key: Uint8Array): Uint8Array | ValueRef | undefined {
    const at = leaf === undefined ? -1 : leaf.search(key)
    if (leaf === undefined || at < 0) return undefined
    return setValue(leaf, at, this.found) ? this.found.value() : valueRefAt(leaf, leaf.tagAt(at))
  }

  private value(cf: ColumnFamily, key: Uint8Array, ref: ValueRef): Uint8Array {
    try {
      return readValue(this.source, ref)
    } catch (cause) {
      throw this.failure(cause, () => findingOfValue(cf, key, cause))
    }
  }

  private values(refs: ReadonlyArray<ValueRef>): Array<Uint8Array | undefined> {
    try {
      return readValues(this.source, refs)
    } catch (cause) {
      throw toEngineError(cause, "reading data.db", this.path)
    }
  }

  /** Replaces the references whose values can be read in batches. */
  private withValues(found: Array<Uint8Array | ValueRef | undefined>): Array<Uint8Array | ValueRef | undefined> {
    const refs = found.filter(isRef)
    if (refs.length < 2) return found
    const values = this.values(refs)
    let next = 0
    return found.map((one) => (isRef(one) ? (values[next++] ?? one) : one))
  }

  /** The versions of a key can begin in a later leaf than the key itself. */
  private scanFirstRow(cf: ColumnFamily, start: Uint8Array): FileRow | undefined {
    let first: FileRow | undefined
    this.cursor(cf, { start, end: afterVersions(start), limit: 1 }, (row) => {
      first = { key: row.key(), value: row.readValue?.() ?? row.value() }
      return false
    })
    return first
  }

  /** A bound is undefined if the whole block lies within it. Returns false if the visitor has ended the scan. */
  private scanChildren(block: Block, start: Uint8Array | undefined, end: Bound, scan: Scan): boolean {
    const { cf, step } = scan
    const first = block.firstOf(start)
    const last = block.from(end) - 1
    let ahead: Array<Block | undefined> = []
    for (let at = step > 0 ? first : last; at >= first && at <= last; at += step) {
      if (block.level === 1 && ahead.length === 0 && scan.leaves >= cachedLeavesMax) {
        const count = Math.min(scan.leaves, leavesAheadMax, step > 0 ? last - at + 1 : at - first + 1)
        ahead = this.leavesAhead(block, at, count, scan).reverse()
      }
      const child = ahead.pop() ?? this.child(cf, block, at)
      if (child === undefined) continue
      const from = at === first ? start : undefined
      const to = at === last ? end : undefined
      if (!(child.level > 0 ? this.scanChildren(child, from, to, scan) : this.scanLeaf(child, from, to, scan)))
        return false
    }
    return true
  }

  /** `readLeaves` for up to `count` leaves, as far as the scan is expected to go. */
  private leavesAhead(parent: Block, first: number, count: number, scan: Scan): Array<Block | undefined> {
    const places: Array<Place> = []
    for (let rows = 0, row = first; places.length < count && (rows < scan.left || scan.left <= 0); row += scan.step) {
      rows += get48(parent.view, parent.tagAt(row) + rowsAt)
      places.push({ parent, row })
    }
    return this.readLeaves(places)
  }

  /**
   * Reads the leaves that are not cached with one statement, and does not add them to the cache. The caller must use
   * `child` for those that are undefined, which also reports a bad one.
   */
  private readLeaves(places: ReadonlyArray<Place | undefined>): Array<Block | undefined> {
    const ids: Array<number> = []
    // For each place, the index of its leaf in `ids`, or -1.
    const indexes: Array<number> = []
    const leaves: Array<Block | undefined> = []
    for (const place of places) {
      const id = place === undefined ? 0 : this.idToRead(place)
      if (id !== 0 && id !== ids.at(-1)) ids.push(id)
      indexes.push(id === 0 ? -1 : ids.length - 1)
      leaves.push(undefined)
    }
    const { bytes } = blockLimits
    try {
      const joined = ids.length > 1 ? readJoined(this.source, ids, ids.length * bytes) : undefined
      if (joined === undefined) return leaves
      const { buffer, byteOffset } = joined
      for (let i = 0; i < places.length; i++) {
        const index = indexes[i]!
        if (index < 0) continue
        const { parent, row } = places[i]!
        const isRepeated = i > 0 && parent === places[i - 1]?.parent && row === places[i - 1]!.row
        leaves[i] = isRepeated
          ? leaves[i - 1]
          : matchingBlock(new Uint8Array(buffer, byteOffset + index * bytes, bytes), parent.view, parent.tagAt(row))
      }
    } catch (cause) {
      throw toEngineError(cause, "reading data.db", this.path)
    }
    return leaves
  }

  /** Returns 0 if the leaf is cached, or if its range is empty or damaged. */
  private idToRead({ parent, row }: Place): number {
    const { generation, view } = parent
    const at = parent.tagAt(row)
    const id = get48(view, at + idAt)
    if (id === 0 || (view.getUint8(at) & damagedBit) !== 0) return 0
    return this.cache.leaf(id, view.getInt32(at + sumAt, true), generation) === undefined ? id : 0
  }

  private scanLeaf(leaf: Block, start: Uint8Array | undefined, end: Bound, scan: Scan): boolean {
    const { keyOnly, mayCutPuts, row, step, visit } = scan
    const first = leaf.firstOf(start)
    const last = leaf.from(end) - 1
    let externals: ExternalValues | undefined
    scan.leaves++
    // The visitor may read other leaves, which must not take this one's slot.
    leaf.scans++
    try {
      for (let at = step > 0 ? first : last; at >= first && at <= last; at += step) {
        setKey(leaf, at, row)
        if (keyOnly || setValue(leaf, at, row) || (mayCutPuts && setCutPut(leaf, at, row))) row.readValue = undefined
        else {
          externals ??= this.externalValues(leaf, step > 0 ? last : first, scan)
          externals.at = at
          row.readValue = externals.read
        }
        if (!visit(row)) return false
        scan.left--
      }
      return true
    } finally {
      leaf.scans--
    }
  }

  /** Reads the external values of a leaf on demand, up to row `last`, in batches that grow as the scan goes on. */
  private externalValues(leaf: Block, last: number, scan: Scan): ExternalValues {
    const ahead = new Map<number, Uint8Array | undefined>()
    const readAhead = (first: number): void => {
      const [rows, refs]: [Array<number>, Array<ValueRef>] = [[], []]
      const count = scan.left > 0 ? Math.min(scan.values, scan.left) : scan.values
      let bytes = 0
      for (
        let at = first;
        at !== last + scan.step && rows.length < count && bytes < valueBatch.bytes;
        at += scan.step
      ) {
        if ((leaf.tag(at) & formBits) !== external) continue
        rows.push(at)
        refs.push(valueRefAt(leaf, leaf.tagAt(at)))
        bytes += refs.at(-1)!.length
      }
      scan.values = Math.min(4 * scan.values, valueBatch.rows)
      ahead.clear()
      for (const [i, value] of this.values(refs).entries()) ahead.set(rows[i]!, value)
    }
    const externals: ExternalValues = {
      at: 0,
      read: () => {
        const { at } = externals
        if (!ahead.has(at)) readAhead(at)
        return ahead.get(at) ?? this.value(scan.cf, scan.row.key(), valueRefAt(leaf, leaf.tagAt(at)))
      }
    }
    return externals
  }

  private totalsBelow(cf: ColumnFamily, bound: Bound): Totals {
    const roots = this.currentRoots()
    if (bound === undefined) return roots.totals(cf)
    const totals = { keys: 0, bytes: 0 }
    try {
      let block = bound.length === 0 ? undefined : this.storedRoot(roots, cf)
      while (block !== undefined) {
        const to: number = block.firstOf(bound)
        for (let row = 0; row < to; row++) {
          totals.keys += amountOf(block, row, "keys")
          totals.bytes += amountOf(block, row, "bytes")
        }
        block = block.level > 0 ? this.storedChild(block, to) : undefined
      }
    } catch (cause) {
      // A size is an estimate, and the regions beside a bad block need theirs.
      if (!isCorruptPage(cause)) throw toEngineError(cause, "reading data.db", this.path)
    }
    return totals
  }

  /** The key of the row that follows the first `rows` rows of the family. */
  private keyAt(cf: ColumnFamily, rows: number): Uint8Array | undefined {
    let left = rows
    for (let block = this.root(cf); block !== undefined;) {
      let row = 0
      for (; row < block.count && left >= amountOf(block, row, "keys"); row++) left -= amountOf(block, row, "keys")
      if (row === block.count) return undefined
      if (block.level === 0) return block.key(row)
      const parent: Block = block
      try {
        block = this.storedChild(parent, row)
      } catch (cause) {
        throw this.childFailure(cf, parent, row, cause)
      }
    }
    return undefined
  }
}

interface ExternalValues {
  /** The current row. */
  at: number
  readonly read: () => Uint8Array
}

const endOf = ({ end }: KeyRange): Bound => (end.length === 0 ? undefined : end)

const isRef = (value: Uint8Array | ValueRef | undefined): value is ValueRef =>
  value !== undefined && !ArrayBuffer.isView(value)

const amountOf = (block: Block, row: number, unit: keyof Totals): number => {
  const at = block.tagAt(row)
  if (block.level > 0) return get48(block.view, at + (unit === "keys" ? rowsAt : bytesAt))
  return unit === "keys" ? 1 : block.keyLength(row) + valueLength(block.view, at, block.keyStart(row + 1))
}
