/** The deploys of the sweep: the programs that run, and the schema change that is interrupted. */
import { collection, type Database, unchecked } from "../../src/index.ts"

export interface Program {
  /** Each call returns a new definition, as at the start of a process. */
  readonly define: () => ReturnType<typeof collection>
  /** The stored value for two numbers. Rows collide in every program if they agree in a number that is unique. */
  readonly row: (a: number, b: number) => Record<string, unknown>
  readonly unique: ReadonlyArray<string>
  readonly searched: ReadonlyArray<string>
  /**
   * Limits the program to the numbers of the first rows, or to the others. That keeps it from the two collisions that
   * the manual does not promise to refuse.
   */
  readonly writesOnly?: "first" | "others"
}

type Change = (db: Database) => Promise<unknown>

export interface Deploy {
  readonly name: string
  /** The oldest comes first, and writes the first rows. */
  readonly programs: ReadonlyArray<Program>
  readonly firstRow?: Program["row"]
  readonly prepare?: Change
  readonly change: Change
  /** Begins while `change` stands still, and stands still itself while `change` continues. */
  readonly rival?: Change
}

const program = (row: Program["row"], options, more = {}): Program => ({
  define: () => collection("rows", { key: [Number], value: unchecked(), ...options }),
  row,
  unique: options.unique ?? [],
  searched: [...(options.unique ?? []), ...(options.index ?? [])],
  ...more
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
const mapped = (toA, migrations, more = {}): Program =>
  program((a, b) => ({ a: toA(a), b }), { unique: ["a"], index: ["b"], migrations }, more)

const same = (a) => a
const next = (a) => a + 1
const mirrored = (a) => 3 - a
const text = (a) => `v${a}`
const shift = mapping(next, (a) => a - 1)
const fold = mapping((a) => a.toLowerCase(), same)
const upperCase = (a, b) => ({ a: `V${a}`, b })
const apart = { writesOnly: "others" }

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
const folded = mapped(text, [fold.up], apart)
const shifted = mapped(next, [shift.up], apart)
const withoutB = program(first.row, { unique: ["a"] })
const withNextB = program((a, b) => ({ a, b: b + 1 }), {
  unique: ["a"],
  index: ["b"],
  migrations: [(row) => ({ ...row, b: row.b + 1 })]
})

export const deploys: ReadonlyArray<Deploy> = [
  ...reversible("a rename", first, second),
  ...reversible("an undeclared rename", first, named("c", "b", 1, [renaming({ a: "c", b: "b" }, false)])),
  ...reversible("two renames", named("a", "b", 2), named("c", "d", 2, [renaming({ a: "c", b: "d" })])),
  ...reversible("a swap of names", named("a", "b", 2), named("b", "a", 2, [renaming({ a: "b", b: "a" })])),
  ...reversible("a shift", first, mapped(next, [shift])),
  ...reversible("a reversed order", first, mapped(mirrored, [mapping(mirrored, mirrored)])),
  ...reversible("a fold", mapped(text, [], apart), mapped(text, [fold]), { firstRow: upperCase }),
  {
    name: "upgrade: beside a later upgrade",
    programs: [first, second, third],
    change: (db) => db.upgrade(second.define()),
    rival: (db) => db.upgrade(third.define())
  },
  {
    name: "indexed: a fold without down",
    programs: [mapped(text, [], apart), folded],
    firstRow: upperCase,
    change: (db) => db.indexed(folded.define())
  },
  {
    name: "indexed: a shift without down",
    programs: [{ ...first, writesOnly: "first" }, shifted],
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
