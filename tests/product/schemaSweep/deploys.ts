/** The deploys of the sweep: the programs that run, and the schema change that is interrupted. */
import { collection, type Database, unchecked } from "../../../packages/reefkv/src/index.ts"

const today = { collection, unchecked }
type Library = typeof today

export interface Program {
  /** Each call returns a new definition, as at the start of a process. */
  readonly define: (library?: Library) => ReturnType<typeof collection>
  /** The stored value for two numbers. Rows collide in every program if they agree in a number that is unique. */
  readonly row: (a: number, b: number) => Record<string, unknown>
  readonly unique: ReadonlyArray<string>
  readonly searched: ReadonlyArray<string>
  /** True for a program on the previous release. */
  readonly isPrevious?: boolean
}

type Change = (db: Database) => Promise<unknown>

export interface Deploy {
  readonly name: string
  /** The oldest comes first, and writes the first rows. */
  readonly programs: ReadonlyArray<Program>
  readonly prepare?: Change
  readonly change: Change
  /** Begins while `change` stands still, and stands still itself while `change` continues. */
  readonly rival?: Change
}

const program = (row: Program["row"], options): Program => ({
  define: (library = today) => library.collection("rows", { key: [Number], value: library.unchecked(), ...options }),
  row,
  unique: options.unique ?? [],
  searched: [...(options.unique ?? []), ...(options.index ?? [])]
})

/** A program whose rows have two fields. The first `count` of them are unique. */
const named = (x: string, y: string, count: number, migrations = []): Program =>
  program((a, b) => ({ [x]: a, [y]: b }), { unique: [x, y].slice(0, count), index: [x, y].slice(count), migrations })

const renaming = (names: Record<string, string>, isDeclared = true) => {
  const move = (pairs) => (row) => Object.fromEntries(pairs.map(([from, to]) => [to, row[from]]))
  const pairs = Object.entries(names)
  const keeps = pairs.filter(([from, to]) => from === to).map(([name]) => name)
  const renames = Object.fromEntries(pairs.filter(([from, to]) => from !== to))
  return { up: move(pairs), down: move(pairs.map(([from, to]) => [to, from])), ...(isDeclared && { keeps, renames }) }
}

const mapping = (up, down) => ({
  up: (row) => ({ ...row, a: up(row.a) }),
  down: (row) => ({ ...row, a: down(row.a) }),
  keeps: ["b"]
})
const mapped = (toA, migrations): Program =>
  program((a, b) => ({ a: toA(a), b }), { unique: ["a"], index: ["b"], migrations })

const next = (a) => a + 1
const mirrored = (a) => 3 - a
const text = (a) => `v${a}`
const shift = mapping(next, (a) => a - 1)
const fold = mapping(
  (a) => a.toLowerCase(),
  (a) => a.toUpperCase()
)
const loud = mapped((a) => `V${a}`, [])

const reversible = (name: string, older: Program, newer: Program, more = {}): Array<Deploy> => {
  const upgrade: Change = (db) => db.upgrade(newer.define())
  const downgrade: Change = (db) => db.downgrade(newer.define(), { migrations: 0 })
  const both = { programs: [older, newer], ...more }
  return [
    { name: `upgrade: ${name}`, ...both, change: upgrade },
    { name: `downgrade: ${name}`, ...both, prepare: upgrade, change: downgrade }
  ]
}

const toC = renaming({ a: "c", b: "b" })
const [first, second] = [named("a", "b", 1), named("c", "b", 1, [toC])]
const third = named("d", "b", 1, [toC, renaming({ c: "d", b: "b" })])
const folded = mapped(text, [fold.up])
const shifted = mapped(next, [shift.up])
const shifting = mapped(next, [shift])
const withoutB = program(first.row, { unique: ["a"] })
const withNextB = program((a, b) => ({ a, b: b + 1 }), {
  unique: ["a"],
  index: ["b"],
  migrations: [{ up: (row) => ({ ...row, b: row.b + 1 }), keeps: ["a"] }]
})

const renamedByStep = named("c", "b", 1, [{ rename: { a: "c" } }])
const dropping = program((a) => ({ a }), { unique: ["a"], migrations: [{ drop: ["b"] }] })
/** The older program of a drop must accept rows without the field, so it does not search by it. */
const beforeDrop = { ...first, searched: ["a"] }
const previous = (one: Program): Program => ({ ...one, isPrevious: true })

/** Deploys beside programs on the previous release. */
export const mixedDeploys: ReadonlyArray<Deploy> = [
  ...reversible("the step rename", previous(first), renamedByStep),
  ...reversible("the step drop", previous(beforeDrop), dropping),
  ...reversible("a shift in both releases", first, shifting, {
    programs: [previous(first), previous(shifting), shifting]
  }),
  ...reversible("a rename in both releases", first, second, { programs: [previous(first), previous(second), second] }),
  {
    name: "indexed: a fold without down",
    programs: [previous(loud), folded],
    change: (db) => db.indexed(folded.define())
  }
]

export const deploys: ReadonlyArray<Deploy> = [
  ...reversible("a rename", first, second),
  ...reversible("the step rename", first, renamedByStep),
  ...reversible("the step drop", beforeDrop, dropping),
  ...reversible("an undeclared rename", first, named("c", "b", 1, [renaming({ a: "c", b: "b" }, false)])),
  ...reversible("two renames", named("a", "b", 2), named("c", "d", 2, [renaming({ a: "c", b: "d" })])),
  ...reversible("a swap of names", named("a", "b", 2), named("b", "a", 2, [renaming({ a: "b", b: "a" })])),
  ...reversible("a shift", first, shifting),
  ...reversible("a reversed order", first, mapped(mirrored, [mapping(mirrored, mirrored)])),
  ...reversible("a fold", loud, mapped(text, [fold])),
  {
    name: "upgrade: beside a later upgrade",
    programs: [first, second, third],
    change: (db) => db.upgrade(second.define()),
    rival: (db) => db.upgrade(third.define())
  },
  {
    name: "indexed: a fold without down",
    programs: [loud, folded],
    change: (db) => db.indexed(folded.define())
  },
  {
    name: "indexed: a shift without down",
    programs: [first, shifted],
    change: (db) => db.indexed(shifted.define())
  },
  {
    name: "indexed: a dropped index with a migration",
    programs: [first, withNextB],
    prepare: (db) => db.dropIndex(withoutB.define(), "b"),
    change: (db) => db.indexed(withNextB.define())
  },
  { name: "dropIndex", programs: [first, withoutB], change: (db) => db.dropIndex(withoutB.define(), "b") }
]
