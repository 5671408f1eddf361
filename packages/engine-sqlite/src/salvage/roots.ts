/** Finds the root pages of the B-trees in a damaged SQLite file. */
import { EngineError } from "@reefkv/engine"
import Database from "better-sqlite3"
import { migrate } from "../file/migrate.ts"
import { createLogDigests } from "../generated/statements.ts"
import { type FileRole, raftRole } from "../info/storeFile.ts"
import type { Column } from "./cells.ts"
import type { Pages } from "./Pages.ts"
import { gap, walkTree } from "./trees.ts"

const userVersionAt = 60

type Root = readonly [name: string, page: number]

const rootsIn = (rows: ReadonlyArray<ReadonlyArray<Column>>): ReadonlyArray<Root> =>
  rows.flatMap(([type, , table, page]) =>
    type === "view" || type === "trigger" ? [] : [[`${type} ${table}`, Number(page)] as const]
  )

/** The B-trees of version 4 of `data.db`, in the order of their root pages. */
const rowTrees = [
  ...["table __drizzle_migrations", "index __drizzle_migrations", "table store_info"],
  ...["table cf_default", "index cf_default", "table cf_lock", "table cf_write", "table cf_raft"],
  ...["table cf_raw", "index cf_raw", "table cf_raw_lock", "table cf_raw_write"]
]
const inOrder = (names: ReadonlyArray<string>): Roots => new Map(names.map((name, i) => [name, 3 + i]))

/** The roots that a new file has had in any release. The files of older releases lack the table of digests. */
const rootsOfNewFiles = (role: FileRole): ReadonlyArray<Roots> => {
  const db = new Database(":memory:")
  const roots = () => new Map(rootsIn(db.prepare<[], Array<Column>>("SELECT * FROM sqlite_schema").raw().all()))
  try {
    db.pragma("auto_vacuum = INCREMENTAL")
    migrate(db, role)
    const migrated = roots()
    if (role !== raftRole) return [migrated, inOrder(rowTrees), inOrder([...rowTrees, "table row_digest"])]
    db.exec(createLogDigests())
    return [migrated, roots()]
  } finally {
    db.close()
  }
}

/** The types of the pages of a table with row ids, and of all other B-trees. */
const [rowIdTypes, keyTypes] = [new Set([5, 13]), new Set([2, 10])]

/** The roots of a file of release 0.1 after a VACUUM: its migration has moved `cf_default` behind `cf_raft`. */
const asMigrated = (layout: Roots): Roots => {
  const first = layout.get("table cf_default")
  if (first === undefined) return layout
  const order = ["table cf_lock", "table cf_write", "table cf_raft", "table cf_default", "index cf_default"]
  return new Map([...layout, ...order.map((name, i) => [name, first + i] as const)])
}

/** The root pages, by names such as `table cf_write` and `index cf_default`. */
export type Roots = ReadonlyMap<string, number>

/** True for versions 1 to 4 of `data.db`. Their number in the file's header has no checksum, and may be lost. */
export const hasRowTables = (roots: Roots): boolean => roots.keys().some((name) => name.includes(" cf_"))

/** Finds the root page of each table and index. Throws EngineError if a newer release has written the file. */
export const findRoots = (pages: Pages, role: FileRole, path: string): Roots => {
  const rowsOf = (root: number | undefined) =>
    [...walkTree(pages, root, ({ columns }) => columns.length > 0)].flatMap((step) =>
      step === gap ? [] : [step.columns]
    )
  const layouts = rootsOfNewFiles(role)
  const found = rootsIn(rowsOf(1))
  // Keep only plausible roots. With a pointer map, the roots are consecutive pages from page 3 on. No name or page may
  // appear twice.
  const valid = found.filter(
    ([name, page]) =>
      layouts.some((layout) => layout.has(name)) &&
      (!pages.hasPointerMap || (page >= 3 && page < 3 + Math.max(pages.roots, found.length))) &&
      found.filter((other) => other[0] === name || other[1] === page).length === 1
  )
  const hasType = (page: number | undefined, types: ReadonlySet<number>) => types.has(pages.read(page ?? 0)[0]!)
  const fits = (layout: Roots) =>
    pages.roots === layout.size &&
    valid.every(([name, page]) => layout.get(name) === page) &&
    // Without the schema, only the types of the root pages tell the two orders apart.
    !hasType(layout.get("table cf_default"), keyTypes) &&
    !hasType(layout.get("table cf_write"), rowIdTypes)
  const roots = [...layouts, ...layouts.map(asMigrated)].find(fits) ?? new Map(valid)
  // The version has no checksum, so the list of migrations must confirm it.
  const version = pages.read(1).readUInt32BE(userVersionAt)
  const isConfirmed = rowsOf(roots.get("table __drizzle_migrations")).length === version
  if (isConfirmed && version > role.migrations.versions.length) {
    const message = `the file has format version ${version}; use the newer program`
    throw new EngineError({ reason: "newer-version", message, path })
  }
  return roots
}
