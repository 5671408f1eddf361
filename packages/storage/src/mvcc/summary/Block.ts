/**
 * What a scan has learned about a range of the write family: how many keys are live there, and which ones if they are few. Locks are
 * no part of it. Keys and bounds are names, which are stored keys as `mapKey` gives them, because strings are small and compare fast.
 */
import { type ReadView, versionBytes } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { mapKeyOfPrefix, newBytes } from "@reefkv/wire/internal"
import { visibleAt } from "../versionRows.ts"

export interface Block {
  /** Both bounds lie between the versions of two keys. */
  readonly start: string
  readonly end: string
  /** Only the keys in `changed` have a put or a delete after it. */
  readonly ts: bigint
  /** From this timestamp on, a key that is neither in `keys` nor in `changed` is absent. At most `ts`. */
  readonly deletedTs: bigint
  /** The number of keys that are live at `ts`. */
  readonly count: number
  /** Ascending. All live keys if the block `isListed`, else two keys of the block between which they lie. */
  readonly keys: ReadonlyArray<string>
  readonly isListed: boolean
  /** The keys that a scan has to look up. It only grows, which does no harm to a scan of an earlier state. */
  changed: Set<string> | undefined
  /** An estimate of the rows that a plain scan reads. No answer depends on it. */
  rows: number
  /** The number of the summary's evictions when the block was last used. */
  usedAt: number
}

export interface BlockLimits {
  /** A scan ends a block after so many rows. A block that has grown to twice as many is read anew. */
  readonly rowsMax: number
  /** Fewer rows are read faster than a jump over them. */
  readonly rowsMin: number
  /** With more changed keys, it is faster to read the block anew. */
  readonly changedMax: number
  /** The memory of all blocks of a store. */
  readonly bytesMax: number
}

export const defaultBlockLimits: BlockLimits = { rowsMax: 512, rowsMin: 16, changedMax: 48, bytesMax: 4 * 2 ** 20 }

/** To look a key up takes about as long as to read so many rows. */
export const rowsPerLookup = 4

export const isWorthListing = (keys: number, rows: number, { rowsMin }: BlockLimits): boolean =>
  keys * rowsPerLookup <= Math.max(rows, rowsMin)

/** Sorts after every name. */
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

/** The block with the count and the keys that a read at `readTs` finds, which must not be before `block.ts`. */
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

/** One block in place of two small neighbours, if they can be one. */
export const joined = (left: Block, right: Block, limits: BlockLimits): Block | undefined => {
  const rows = left.rows + right.rows
  const count = left.count + right.count
  const { isListed } = left
  if (left.end !== right.start || rows > limits.rowsMax || isListed !== right.isListed) return undefined
  // A changed key was counted at the timestamp of its own block.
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
