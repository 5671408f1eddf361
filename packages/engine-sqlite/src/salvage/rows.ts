/** What can still be read of the rows in `data.db` of versions 1 to 4, which have a table for each family. */
import { type ColumnFamily, isSumOfKey, rowSum } from "@reefkv/engine"
import type { Cell } from "./cells.ts"
import { DigestComparison, readDigests, type StoredDigests } from "./digests.ts"
import type { Pages } from "./Pages.ts"
import type { Finding, Layout, Mismatch } from "./Remains.ts"
import type { Roots } from "./roots.ts"
import { gap, type Watcher, walkTree } from "./trees.ts"

const noBound = new Uint8Array(0)

/** Returns column `at` of a cell, skipping the id column that comes first in a table with row ids. */
const columnOf = ({ columns, rowId }: Cell, at: number) => columns[rowId === undefined ? at : at + 1]
/** Returns the key of a cell. The key must already have passed its checksum. */
const keyOf = (cell: Cell): Buffer => columnOf(cell, 0) as Buffer

const isWholeRow = (cell: Cell): boolean => {
  const value = columnOf(cell, 2)
  return value instanceof Uint8Array && rowSum(keyOf(cell), value) === Number(columnOf(cell, 1))
}

function* withBounds(
  steps: Iterable<Cell | typeof gap>,
  readValue: (cell: Cell) => Uint8Array | undefined
): Generator<Finding> {
  let after: Uint8Array = noBound
  let isInGap = false
  for (const step of steps) {
    const key = step === gap ? undefined : columnOf(step, 0)
    if (step === gap || !(key instanceof Uint8Array)) {
      isInGap = true
      continue
    }
    if (isInGap) yield { type: "gap", after, before: key }
    const value = readValue(step)
    yield value === undefined ? { type: "key", key } : { type: "row", key, value }
    after = key
    isInGap = false
  }
  if (isInGap) yield { type: "gap", after, before: noBound }
}

function* readFamily(
  pages: Pages,
  roots: Roots,
  digests: StoredDigests,
  cf: ColumnFamily,
  onMismatch?: (mismatch: Mismatch) => void
): Generator<Finding> {
  const comparison = new DigestComparison(digests, cf)
  const index = roots.get(`index cf_${cf}`)
  let hasRowIds = index !== undefined
  const hasKey = (cell: Cell): boolean => {
    const key = columnOf(cell, 0)
    if (cf === "default" || cf === "raw") hasRowIds ||= cell.rowId !== undefined
    if (!(key instanceof Uint8Array) || hasRowIds !== (cell.rowId !== undefined)) return false
    return isSumOfKey(Number(columnOf(cell, 1)), key)
  }
  const checkedValue = (cell: Cell): Uint8Array | undefined => {
    const value = columnOf(cell, 2)
    if (!(value instanceof Uint8Array)) return undefined
    const isIntact = isWholeRow(cell)
    comparison.addRow(keyOf(cell), Number(columnOf(cell, 1)), value, isIntact)
    return isIntact ? value : undefined
  }
  const onOutdated = () => comparison.noteOutdatedPage()
  const walkTable = (onStray: Watcher["onStray"]) =>
    walkTree(pages, roots.get(`table cf_${cf}`), hasKey, { onOutdated, onStray })
  const strays = new Map<string, Cell>()
  const steps = walkTable((cell) => isWholeRow(cell) && strays.set(keyOf(cell).toString("latin1"), cell))
  let needsIndex = false
  for (const finding of withBounds(steps, checkedValue)) {
    if (finding.type === "gap" && hasRowIds) needsIndex = true
    else {
      if (finding.type === "gap") comparison.addGap(finding.after, finding.before)
      yield finding
    }
  }
  // A stray cell (see `Watcher`) may be an old copy, so it is used only if its key has no other intact row.
  for (const step of strays.size > 0 ? walkTable(() => {}) : []) {
    if (step !== gap && isWholeRow(step)) strays.delete(keyOf(step).toString("latin1"))
  }
  const admitted = [...strays.values()].filter((cell) => comparison.admitsStray(keyOf(cell)))
  yield* withBounds(admitted, checkedValue)
  // A table with row ids is in insertion order, so only its index shows which keys are missing.
  const isEntry = ({ columns }: Cell) => columns.length === 2
  const indexed = needsIndex ? walkTree(pages, index, isEntry, { onOutdated, onStray() {} }) : []
  for (const finding of withBounds(indexed, () => undefined)) {
    if (finding.type === "gap") comparison.addGap(finding.after, finding.before)
    else comparison.addIndexed(finding.key)
    yield finding
  }
  for (const mismatch of comparison.mismatches()) onMismatch?.(mismatch)
}

export const rowLayout = (pages: Pages, roots: Roots): Layout => {
  const digests = readDigests(pages, roots)
  return {
    read: (cf, onMismatch) => readFamily(pages, roots, digests, cf, onMismatch),
    lastBatch: digests.lastBatch
  }
}
