/**
 * What can still be read of the trees of blocks in `data.db`. A row is *verified* if each block on the way from the
 * roots to it matches its parent. Where that way breaks, the tree has a *hole*. The leaves that pass their own checksum
 * fill it, but nothing shows that they are current, so every hole is reported.
 */
import { type ColumnFamily, compareBytes } from "@reefkv/engine"
import { type Bound, isBelow, noBytes } from "../blocks/Block.ts"
import { isValueOf } from "../blocks/BlockTable.ts"
import { type ChildRef, type LoneBlock, rootRef } from "../blocks/loneBlock.ts"
import { Roots } from "../blocks/Roots.ts"
import { isCorruptPage } from "../file/corruption.ts"
import { BlockIndex } from "./BlockIndex.ts"
import type { Pages } from "./Pages.ts"
import type { Finding, Layout, Mismatch } from "./Remains.ts"

type Row = ReturnType<LoneBlock["rows"]>[number]

interface Hole {
  readonly start: Uint8Array
  readonly end: Bound
  /** The rows that its leaves should have. Undefined if a leaf is bad, or if the disk is known to have lost a write. */
  readonly expectedRows: number | undefined
  foundRows: number
  /**
   * The verified keys on both sides, or empty at the ends of the family. Reports use these, because the bound of a
   * block is only the beginning of a key, and can lie among its versions.
   */
  after: Uint8Array
  before: Uint8Array
}

const holeOf = (start: Uint8Array, end: Bound, expectedRows?: number): Hole => ({
  start,
  end,
  expectedRows,
  foundRows: 0,
  after: noBytes,
  before: noBytes
})

/** Yields the verified leaves and the holes below a reference, in key order. */
function* walk(
  index: BlockIndex,
  ref: ChildRef,
  isLeaf: boolean,
  start: Uint8Array,
  end: Bound
): Generator<LoneBlock | Hole> {
  // The leaf of a damaged range is the newest of those that fill the hole.
  if (isLeaf && ref.isDamaged) return yield holeOf(start, end)
  if (ref.id === 0) return
  const versions = index.blocks(ref.id)
  const block = versions.find(({ sum }) => sum === ref.sum)
  if (block === undefined) {
    const mayHaveAllLeaves = !isLeaf && !ref.isDamaged && versions.length === 0
    return yield holeOf(start, end, mayHaveAllLeaves ? ref.rows : undefined)
  }
  if (block.level === 0) return yield block
  const children = block.children()
  for (const [i, child] of children.entries())
    yield* walk(index, child, block.level === 1, child.start, children[i + 1]?.start ?? end)
}

const findingOf = (index: BlockIndex, { key, value: stored }: Row): Finding => {
  const value = stored instanceof Uint8Array ? stored : index.rows(stored.id).find((one) => isValueOf(stored, one))
  return value === undefined ? { type: "key", key } : { type: "row", key, value }
}

const holeAt = (holes: ReadonlyArray<Hole>, key: Uint8Array): Hole | undefined => {
  let low = 0
  for (let high = holes.length; high - low > 1;) {
    const middle = (low + high) >>> 1
    if (compareBytes(holes[middle]!.start, key) <= 0) low = middle
    else high = middle
  }
  const hole = holes[low]!
  return !isBelow(key, hole.start) && isBelow(key, hole.end) ? hole : undefined
}

/** Yields the rows that any leaf has for the holes. Older leaves come first, so that the newest row of a key is the last. */
function* fillHoles(index: BlockIndex, cf: ColumnFamily, holes: ReadonlyArray<Hole>): Generator<Finding> {
  const leaves: Array<Pick<LoneBlock, "generation" | "id" | "sum">> = []
  for (const { cf: own, generation, id, rows, sum } of index.allBlocks()) {
    if (own === cf && rows().some(({ key }) => holeAt(holes, key))) leaves.push({ generation, id, sum })
  }
  leaves.sort((a, b) => a.generation - b.generation || a.id - b.id)
  for (const [i, { id, sum }] of leaves.entries()) {
    // A misplaced page repeats a leaf.
    if (id === leaves[i - 1]?.id && sum === leaves[i - 1]?.sum) continue
    const leaf = index.blocks(id).find((one) => one.sum === sum)
    for (const row of leaf?.rows() ?? []) {
      const hole = holeAt(holes, row.key)
      if (hole === undefined) continue
      hole.foundRows++
      yield findingOf(index, row)
    }
  }
}

function* readFamily(
  index: BlockIndex,
  roots: Roots | undefined,
  cf: ColumnFamily,
  onMismatch?: (mismatch: Mismatch) => void
): Generator<Finding> {
  const holes: Array<Hole> = []
  let [lastKey, closedHoles]: [Uint8Array, number] = [noBytes, 0]
  const parts = roots ? walk(index, rootRef(roots, cf), false, noBytes, undefined) : [holeOf(noBytes, undefined)]
  for (const part of parts) {
    if ("foundRows" in part) holes.push({ ...part, after: lastKey })
    for (const row of "rows" in part ? part.rows() : []) {
      while (closedHoles < holes.length) holes[closedHoles++]!.before = row.key
      lastKey = row.key
      yield findingOf(index, row)
    }
  }
  if (holes.length > 0) yield* fillHoles(index, cf, holes)
  for (const { after, before, expectedRows, foundRows } of holes) {
    if (foundRows === 0) yield { type: "gap", after, before }
    else onMismatch?.({ type: foundRows === expectedRows ? "unverified" : "differs", start: after, end: before })
  }
}

const intactRoots = (text: string | undefined): Roots | undefined => {
  try {
    return Roots.parse(text)
  } catch (cause) {
    if (isCorruptPage(cause)) return undefined
    throw cause
  }
}

export const blockLayout = (pages: Pages, rootsText: string | undefined): Layout => {
  const index = new BlockIndex(pages)
  const stored = intactRoots(rootsText)
  // Outdated roots would confirm that a family is empty although it has got rows since.
  const roots = stored !== undefined && stored.generation >= index.generation ? stored : undefined
  return { read: (cf, onMismatch) => readFamily(index, roots, cf, onMismatch) }
}
