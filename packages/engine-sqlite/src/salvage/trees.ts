/** Walks a B-tree of a damaged SQLite file. */
import { compareBytes } from "@reefkv/engine"
import { type Cell, isInterior, readTreePage, type TreePage } from "./cells.ts"
import type { Pages } from "./Pages.ts"

/** Rows may be missing between the cells before and after this marker. */
export const gap = "gap"
type Step = Cell | typeof gap

/** The maximum depth of a B-tree, as in SQLite itself. */
const depthMax = 20

const compareCells = (a: Cell, b: Cell): number => {
  const [first, second] = [a.columns[0], b.columns[0]]
  if (first instanceof Uint8Array && second instanceof Uint8Array) return compareBytes(first, second)
  // Only `store_info` has text keys, and their order does not matter.
  return a.rowId === undefined || b.rowId === undefined ? -1 : a.rowId - b.rowId
}

interface Owners {
  /** The free pages, and those that an intact interior page lists. */
  readonly accounted: ReadonlySet<number>
  /** A page is in this set if the pointer map names its parent, and that parent lists the page as a child. */
  readonly agreed: ReadonlySet<number>
}
const knownOwners = new WeakMap<Pages, Owners>()

/**
 * Determines which pages are claimed by a parent or by the free list. Reads the whole file once, and caches the result.
 * The result resolves conflicts between a page and the pointer map, either of which may be outdated.
 */
const ownersIn = (pages: Pages): Owners => {
  const known = knownOwners.get(pages)
  if (known !== undefined) return known
  const free = pages.free()
  const owners = { accounted: new Set(free), agreed: new Set<number>() }
  for (let number = 3; number <= pages.count; number++) {
    const page = !free.has(number) && isInterior(pages, number) ? readTreePage(pages, number) : undefined
    for (const child of page?.isWhole ? page.children : []) {
      owners.accounted.add(child)
      if (pages.children.get(number)?.includes(child)) owners.agreed.add(child)
    }
  }
  knownOwners.set(pages, owners)
  return owners
}

export interface Watcher {
  /**
   * Called if a well-formed page only partly fits its position in the tree. The page is probably an older version, so
   * the cells that fit may be old too.
   */
  readonly onOutdated: () => void
  /**
   * Called for an intact cell that is not yielded because its key does not fit its position in the tree. SQLite may
   * still return that cell. The same cell can be reported more than once.
   */
  readonly onStray: (cell: Cell) => void
}

interface Tree {
  readonly pages: Pages
  readonly isIntact: (cell: Cell) => boolean
  readonly watcher: Watcher | undefined
}
/** The position of a page. A key that is not between `low` and `high` shows that it was written to the wrong place. */
interface Place {
  readonly ancestors: ReadonlyArray<number>
  readonly low?: Cell | undefined
  readonly high?: Cell | undefined
}
/** The cells and gaps of each leaf come as one array. */
type Walk = Generator<ReadonlyArray<Step>>
/** The cells of a page, with undefined for each cell that is damaged or does not fit its place. */
type Fitting = ReadonlyArray<Cell | undefined>

const isCell = (step: Step): step is Cell => step !== gap

function* walk(tree: Tree, number: number, { ancestors, high, low }: Place): Walk {
  const { isIntact, pages, watcher } = tree
  if (ancestors.includes(number) || ancestors.length > depthMax) return yield [gap]
  const page = readTreePage(pages, number)
  const fits = (cell: Cell) =>
    isIntact(cell) && (!low || compareCells(low, cell) < 0) && (!high || compareCells(cell, high) < 0)
  const cells = page.cells.map((cell) => (fits(cell) ? cell : undefined))
  const strays = page.cells.filter((cell, i) => cells[i] === undefined && isIntact(cell))
  for (const cell of strays) watcher?.onStray(cell)
  const isListed = (child: number) => page.children.includes(child)
  // Ignore the children that an outdated pointer map still lists, although they have moved or were freed.
  const mapped = (pages.hasPointerMap ? (pages.children.get(number) ?? []) : page.children).filter(
    (child) => !page.isWhole || isListed(child) || !ownersIn(pages).accounted.has(child)
  )
  const below = { ancestors: [...ancestors, number], low, high }
  const isEmpty = ancestors.length > 0 && cells.length + page.children.length === 0
  const hasAllChildren = mapped.every(isListed)
  if (page.isWhole && cells.some(Boolean) && (strays.length > 0 || !hasAllChildren)) watcher?.onOutdated()
  if (page.isWhole && !isEmpty && hasAllChildren) yield* walkTrusted(tree, page, cells, below)
  else yield* walkByKey(tree, childrenOfUntrusted(tree, page, mapped, below), cells, below)
}

function* walkTrusted(tree: Tree, page: TreePage, cells: Fitting, { ancestors, high, low }: Place): Walk {
  if (page.children.length === 0) return yield cells.map((cell) => cell ?? gap)
  // Row ids have no checksum, so a damaged bound could exclude intact rows. Use them as bounds only if there is a
  // watcher, which receives the excluded rows.
  const rowIds = tree.watcher === undefined ? [] : page.lastRowIds
  const bounds = rowIds.length > 0 ? rowIds.map((id) => ({ rowId: id + 0.5, columns: [] })) : cells
  for (const [i, child] of page.children.entries()) {
    yield* walk(tree, child, { ancestors, low: bounds[i - 1] ?? low, high: bounds[i] ?? high })
    if (i < cells.length) yield [cells[i] ?? gap]
  }
}

/** Besides those of the pointer map, it visits the children that only the page lists, because SQLite may return their rows. */
const childrenOfUntrusted = (tree: Tree, page: TreePage, mapped: ReadonlyArray<number>, { ancestors }: Place) => {
  const { pages, watcher } = tree
  const unmapped = page.children.filter((one) => !mapped.includes(one) && !ownersIn(pages).agreed.has(one))
  if (watcher === undefined) return page.isWhole ? [...mapped, ...unmapped] : mapped
  for (const child of unmapped)
    for (const steps of walk(tree, child, { ancestors })) for (const cell of steps.filter(isCell)) watcher.onStray(cell)
  return mapped
}

const firstCellOf = (leaves: Walk): Cell | undefined => {
  for (const steps of leaves) if (steps.some(isCell)) return steps.find(isCell)
  return undefined
}

/** Walks the children and cells of a page that cannot be trusted, in the order of their first keys. */
function* walkByKey(tree: Tree, children: ReadonlyArray<number>, cells: Fitting, below: Place): Walk {
  // The sort is stable, so a child comes before a cell that has its first key.
  const parts = [
    ...children.map((child) => ({ child, first: firstCellOf(walk(tree, child, below)) })),
    ...cells.map((first) => ({ child: undefined, first }))
  ].flatMap(({ child, first }) => (first ? { child, first } : []))
  yield [gap]
  let lastOfChild: Cell | undefined
  for (const { child, first } of parts.sort((a, b) => compareCells(a.first, b.first))) {
    if (child !== undefined) {
      for (const steps of walk(tree, child, below)) {
        lastOfChild = steps.findLast(isCell) ?? lastOfChild
        yield steps
      }
    } else if (tree.watcher !== undefined && lastOfChild !== undefined && compareCells(first, lastOfChild) <= 0) {
      // The key is within a child's range, so the child may have a newer row for it.
      tree.watcher.onStray(first)
    } else yield [first]
    yield [gap]
  }
}

/** Yields the cells that pass `isIntact` in key order, and a gap wherever cells may be missing. */
export function* walkTree(
  pages: Pages,
  root: number | undefined,
  isIntact: Tree["isIntact"],
  watcher?: Watcher
): Generator<Step> {
  if (root === undefined) return yield gap
  let last: Cell | undefined
  for (const steps of walk({ pages, isIntact, watcher }, root, { ancestors: [] })) {
    for (const step of steps) {
      if (step !== gap && last !== undefined && compareCells(last, step) >= 0) yield gap
      if (step !== gap) last = step
      yield step
    }
  }
}
