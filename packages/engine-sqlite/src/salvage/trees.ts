/** Finds the B-trees of a damaged SQLite file, and walks them. */
import { EngineError } from "@reefkv/engine"
import { compareBytes } from "@reefkv/engine/tree"
import Database from "better-sqlite3"
import { migrate } from "../file/migrate.ts"
import { createLogDigests } from "../generated/statements.ts"
import { type FileRole, raftRole } from "../info/storeFile.ts"
import { type Cell, type Column, isInterior, readTreePage } from "./cells.ts"
import type { Pages } from "./Pages.ts"

/** Rows may be missing between the cells before and after this marker. */
export const gap = "gap"
type Step = Cell | typeof gap

/** The maximum depth of a B-tree, as in SQLite itself. */
const depthMax = 20
const userVersionAt = 60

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

/** Yields the cells that pass `isIntact` in key order, and a gap wherever cells may be missing. */
export function* walkTree(
  pages: Pages,
  root: number | undefined,
  isIntact: (cell: Cell) => boolean,
  watcher?: Watcher
): Generator<Step> {
  /**
   * Walks the subtree at page `number`, and yields the cells and gaps of each leaf as one array. A key that is not
   * between `low` and `high` shows that its page was written to the wrong place.
   */
  function* walk(number: number, path: ReadonlyArray<number>, low?: Cell, high?: Cell): Generator<ReadonlyArray<Step>> {
    if (path.includes(number) || path.length > depthMax) return yield [gap]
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
    const below = [...path, number]
    const isEmpty = path.length > 0 && cells.length + page.children.length === 0
    const hasAllChildren = mapped.every(isListed)
    if (page.isWhole && cells.some(Boolean) && (strays.length > 0 || !hasAllChildren)) watcher?.onOutdated()
    if (page.isWhole && !isEmpty && hasAllChildren) {
      if (page.children.length === 0) return yield cells.map((cell) => cell ?? gap)
      // Row ids have no checksum, so a damaged bound could exclude intact rows. Use them as bounds only if there is a
      // watcher, which receives the excluded rows.
      const rowIds = watcher === undefined ? [] : page.lastRowIds
      const bounds = rowIds.length > 0 ? rowIds.map((id) => ({ rowId: id + 0.5, columns: [] })) : cells
      for (const [i, child] of page.children.entries()) {
        yield* walk(child, below, bounds[i - 1] ?? low, bounds[i] ?? high)
        if (i < cells.length) yield [cells[i] ?? gap]
      }
      return
    }
    // The page cannot be trusted, so take its children from the pointer map and sort them by key. Also visit children
    // that only the page lists, because SQLite follows the page's pointers and may return their rows.
    for (const child of page.children.filter((one) => !mapped.includes(one) && !ownersIn(pages).agreed.has(one))) {
      if (watcher !== undefined) {
        for (const steps of walk(child, below)) for (const step of steps) if (step !== gap) watcher.onStray(step)
      } else if (page.isWhole) mapped.push(child)
    }
    const parts: Array<{ first: Cell; child?: number }> = []
    for (const child of mapped) {
      for (const steps of walk(child, below, low, high)) {
        const first = steps.find((step) => step !== gap)
        if (first === undefined) continue
        parts.push({ first, child })
        break
      }
    }
    // The sort is stable, so a child comes before a cell that has its first key.
    parts.push(...cells.flatMap((first) => (first ? { first } : [])))
    yield [gap]
    let lastOfChild: Cell | undefined
    for (const { child, first } of parts.sort((a, b) => compareCells(a.first, b.first))) {
      if (child !== undefined) {
        for (const steps of walk(child, below, low, high)) {
          lastOfChild = steps.findLast((step) => step !== gap) ?? lastOfChild
          yield steps
        }
      } else if (watcher !== undefined && lastOfChild !== undefined && compareCells(first, lastOfChild) <= 0) {
        // The key is within a child's range, so the child may have a newer row for it.
        watcher.onStray(first)
      } else yield [first]
      yield [gap]
    }
  }
  if (root === undefined) return yield gap
  let last: Cell | undefined
  for (const steps of walk(root, [])) {
    for (const step of steps) {
      if (step !== gap && last !== undefined && compareCells(last, step) >= 0) yield gap
      if (step !== gap) last = step
      yield step
    }
  }
}

type Root = readonly [name: string, page: number]

const rootsIn = (rows: ReadonlyArray<ReadonlyArray<Column>>): ReadonlyArray<Root> =>
  rows.flatMap(([type, , table, page]) =>
    type === "view" || type === "trigger" ? [] : [[`${type} ${table}`, Number(page)] as const]
  )

/** The roots of a new file, without and with the table of digests, which the files of older releases lack. */
const rootsOfNewFile = (role: FileRole): readonly [Roots, Roots] => {
  const db = new Database(":memory:")
  const roots = () => new Map(rootsIn(db.prepare<[], Array<Column>>("SELECT * FROM sqlite_schema").raw().all()))
  try {
    db.pragma("auto_vacuum = INCREMENTAL")
    migrate(db, role)
    const without = roots()
    if (role === raftRole) db.exec(createLogDigests())
    else role.addDigests?.(db)
    return [without, roots()]
  } finally {
    db.close()
  }
}

/** The root pages, by names such as `table cf_write` and `index cf_default`. */
export type Roots = ReadonlyMap<string, number>

/** Finds the root page of each table and index. Throws EngineError if a newer release has written the file. */
export const findRoots = (pages: Pages, role: FileRole, path: string): Roots => {
  const rowsOf = (root: number | undefined) =>
    [...walkTree(pages, root, ({ columns }) => columns.length > 0)].flatMap((step) =>
      step === gap ? [] : [step.columns]
    )
  const layouts = rootsOfNewFile(role)
  const found = rootsIn(rowsOf(1))
  // Keep only plausible roots. With a pointer map, the roots are consecutive pages from page 3 on. No name or page may
  // appear twice.
  const valid = found.filter(
    ([name, page]) =>
      layouts[1].has(name) &&
      (!pages.hasPointerMap || (page >= 3 && page < 3 + Math.max(pages.roots, found.length))) &&
      found.filter((other) => other[0] === name || other[1] === page).length === 1
  )
  const fits = (layout: Roots) =>
    pages.roots === layout.size && valid.every(([name, page]) => layout.get(name) === page)
  const roots = layouts.find(fits) ?? new Map(valid)
  // The version has no checksum, so the list of migrations must confirm it.
  const version = pages.read(1).readUInt32BE(userVersionAt)
  const isConfirmed = rowsOf(roots.get("table __drizzle_migrations")).length === version
  if (isConfirmed && version > role.migrations.versions.length) {
    const message = `the file has format version ${version}; use the newer program`
    throw new EngineError({ reason: "newer-version", message, path })
  }
  return roots
}
