/**
 * A block summarizes what a scan has learned about a range of the `write` column family: how many keys are live there
 * and, if they are few, which keys. It does not cover locks. Keys and bounds are held as names, which are stored keys
 * converted by `mapKey`, because strings are small and compare fast.
 */
import { type LiveCount, type ReadView, versionBytes } from "@reefkv/engine"
import { EMPTY, type KeyRange, mapKey, mapKeyOfPrefix, newBytes } from "@reefkv/wire"
import { visibleAt } from "../versionRows.ts"

export interface Block {
  /** The start of the block's range. Neither `start` nor `end` falls among the versions of one key. */
  readonly start: string
  readonly end: string
  /** The timestamp that the block describes. Only the keys in `changed` have a put or a delete after it. */
  readonly ts: bigint
  /** From this timestamp on, a key that is neither in `keys` nor in `changed` is absent. It is at most `ts`. */
  readonly deletedTs: bigint
  /** The number of keys that are live at `ts`. */
  readonly count: number
  /**
   * If `isListed` is true, all live keys in ascending order. Otherwise two keys of the block that enclose all its live
   * keys.
   */
  readonly keys: ReadonlyArray<string>
  readonly isListed: boolean
  /**
   * The keys that were written after the block was built, which a scan must look up. The set only grows, and extra keys
   * do no harm to a scan of an earlier state.
   */
  changed: Set<string> | undefined
  /** An estimate of the rows that a plain scan of the range would read. It only affects performance, never a result. */
  rows: number
  /** The value of the summary's eviction counter when the block was last used. */
  usedAt: number
}

export interface BlockLimits {
  /**
   * The number of rows after which a scan ends a block. A block that has grown to twice as many rows is dropped and
   * built again.
   */
  readonly rowsMax: number
  /** The minimum number of rows that is worth a block. Reading fewer rows is faster than seeking past them. */
  readonly rowsMin: number
  /** The maximum number of changed keys in a block. With more, it is faster to scan its range again. */
  readonly changedMax: number
  /** The memory limit for all blocks of a store. */
  readonly bytesMax: number
}

export const defaultBlockLimits: BlockLimits = { rowsMax: 512, rowsMin: 16, changedMax: 48, bytesMax: 4 * 2 ** 20 }

/** Looking up one key takes about as long as scanning this many rows. */
export const rowsPerLookup = 4

export const isWorthListing = (keys: number, rows: number, { rowsMin }: BlockLimits): boolean =>
  keys * rowsPerLookup <= Math.max(rows, rowsMin)

/** The name of an unbounded end. It sorts after every other name. */
export const openEnd = "\u0100"

export const nameIn = (versioned: Uint8Array): string =>
  mapKeyOfPrefix(versioned, Math.max(0, versioned.length - versionBytes))

export const bytesOfName = (name: string): Uint8Array => {
  if (name === openEnd) return EMPTY
  const bytes = newBytes(name.length)
  for (let at = 0; at < name.length; at++) bytes[at] = name.charCodeAt(at)
  return bytes
}

const blockOverheadBytes = 224
const nameOverheadBytes = 40

export const memoryOfName = (name: string): number => nameOverheadBytes + name.length

export const memoryOf = ({ changed, end, keys, start }: Block): number =>
  [start, end, ...keys, ...(changed ?? [])].reduce((sum, name) => sum + memoryOfName(name), blockOverheadBytes)

const outermost = (keys: ReadonlyArray<string>): Array<string> => (keys.length === 0 ? [] : [keys[0]!, keys.at(-1)!])

const later = (a: bigint, b: bigint): bigint => (a > b ? a : b)

/**
 * Looks up the block's changed keys, and returns a block with the count and keys that a read at `readTs` finds.
 * `readTs` must not be before `block.ts`.
 */
export const caughtUp = (block: Block, view: ReadView, readTs: bigint, limits: BlockLimits): Block => {
  const names = [...(block.changed ?? [])]
  const stored = names.map(bytesOfName)
  const before = block.isListed ? undefined : visibleAt(view, stored, block.ts)
  const live = new Set(block.keys)
  let { count, deletedTs, rows, ts } = block
  let changed: Set<string> | undefined
  for (const [at, { change, hasNewer }] of visibleAt(view, stored, readTs).entries()) {
    const name = names[at]!
    const wasLive = before === undefined ? live.delete(name) : before[at]!.change?.isPut === true
    const isLive = change?.isPut === true
    const commitTs = change?.commitTs ?? 0n
    count += Number(isLive) - Number(wasLive)
    if (change !== undefined) rows += Number(!wasLive) + Number(!isLive)
    ts = later(ts, commitTs)
    if (isLive) live.add(name)
    else deletedTs = later(deletedTs, commitTs)
    if (hasNewer) changed = (changed ?? new Set<string>()).add(name)
  }
  const isListed = block.isListed && isWorthListing(count, rows, limits)
  const keys = [...live].sort()
  return { ...block, ts, deletedTs, count, keys: isListed ? keys : outermost(keys), isListed, changed, rows }
}

/** Returns the block for a range that the engine has counted at `ts`. */
export const countedBlock = (view: ReadView, range: KeyRange, { count, rows }: LiveCount, ts: bigint): Block => {
  const keys: Array<string> = []
  for (const reverse of count === 0 ? [] : [false, true])
    view.scan("write", { ...range, limit: 1, reverse, keyOnly: true }, (key) => void keys.push(nameIn(key)))
  const [start, end] = [mapKey(range.start), mapKey(range.end) || openEnd]
  return { start, end, ts, deletedTs: ts, count, keys, isListed: false, changed: undefined, rows, usedAt: 0 }
}

/** Merges two small adjacent blocks. Returns undefined if they cannot be merged. */
export const joined = (left: Block, right: Block, limits: BlockLimits): Block | undefined => {
  const rows = left.rows + right.rows
  const count = left.count + right.count
  const { isListed } = left
  if (left.end !== right.start || rows > limits.rowsMax || isListed !== right.isListed) return undefined
  // Blocks with changed keys cannot be merged, because each counted such a key as of its own timestamp.
  if (left.changed !== undefined || right.changed !== undefined) return undefined
  if (isListed && !isWorthListing(count, rows, limits)) return undefined
  const keys = [...left.keys, ...right.keys]
  return {
    ...left,
    end: right.end,
    ts: later(left.ts, right.ts),
    deletedTs: later(left.deletedTs, right.deletedTs),
    count,
    keys: isListed ? keys : outermost(keys),
    rows
  }
}
