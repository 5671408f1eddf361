/** Programs in three versions, of which two run at a time: new fields, migrations, new indexes and rollbacks. */
import { validInputOf } from "../schemas/fields.ts"
import type { Library } from "../schemas/libraries.ts"
import { indexPathOf, inTurn, Model } from "../schemas/Model.ts"
import type { Program } from "../side/Program.ts"
import { firstWrite } from "../Trace.ts"
import { ignoreError } from "./rows.ts"
import { idCount, reads, type Subject, writes } from "./tableCalls.ts"

interface Version extends Subject {
  readonly migrations: ReadonlyArray<unknown>
}

const renamed = (from: string, to: string) => (row) => {
  const { [from]: value, ...rest } = row
  return { ...rest, [to]: value }
}

const withMigration = (version: Version, migration: unknown): Version => ({
  ...version,
  migrations: [...version.migrations, migration]
})

const withKinds = (version: Version, kinds): Version => ({ ...version, model: version.model.with(kinds) })

const withRename = (p: Program, version: Version, isReversible: boolean): Version => {
  const [from, to] = version.unique === "name" ? ["name", "title"] : ["title", "name"]
  const [up, down] = [renamed(from, to), renamed(to, from)]
  const next = { ...withKinds(version, up(version.model.kinds)), unique: to }
  next.indexes = version.indexes.map((index) => (index === from ? to : index))
  if (isReversible)
    return withMigration(next, { up, down, ...p.some({ keeps: ["team"], renames: { [from]: to } }, 0.6) })
  return withMigration(next, p.reefkv.migration(version.model.schema(), next.model.schema(), up))
}

/** What a deploy does to the stored rows. */
const migrations: Record<string, (p: Program, version: Version) => Version> = {
  "reversible rename": (p, version) => withRename(p, version, true),
  rename: (p, version) => withRename(p, version, false),
  "computed value": (_, version) => withMigration(version, (row) => ({ ...row, team: (row.team + 1) % 3 })),
  "removed field": (p, version) => {
    const name = p.rng.pick(version.model.further)
    const without = ({ [name]: _, ...rest }) => rest
    const indexes = version.indexes.filter((index) => index !== indexPathOf(name))
    const next = { ...withKinds(version, without(version.model.kinds)), indexes }
    return p.rng.chance(0.5) ? withMigration(next, without) : next
  },
  none: (_, version) => version,
  "broken migration": (p, version) => {
    const team = p.rng.pick([Number.NaN, "1", undefined])
    if (team !== undefined) p.traits.add("team of a wrong type")
    return withMigration(version, (row) => (row.id === 1 ? { ...row, team } : row))
  },
  "failing migration": (_, version) =>
    withMigration(version, (row) => {
      if (row.id === 2) throw new Error("cannot migrate")
      return row
    })
}

/** Whether the library itself accepts a row that lacks a field of this kind. */
const mayBeMissing = async ({ fields, objects }: Library, kind: string): Promise<boolean> =>
  (await objects.plain({ [kind]: fields[kind] })["~standard"].validate({})).issues === undefined

/** Each deploy adds a field and perhaps an index. A migration gives a required field its value, unless that is forgotten. */
const deploy = async (p: Program, version: Version, kind: string, change: string): Promise<Version> => {
  p.traits.add(change)
  if (hasUnique(p)) p.traits.add("migration beside a unique field")
  let next = migrations[change](p, version)
  if (!(kind in next.model.kinds)) {
    const { library } = next.model
    next = withKinds(next, { ...next.model.kinds, [kind]: kind })
    if (!(await mayBeMissing(library, kind))) {
      if (p.mistake(0.15)) p.traits.add("forgotten field")
      else {
        const schema = library.objects.plain({ [kind]: library.fields[kind] })
        const { value } = await schema["~standard"].validate({ [kind]: validInputOf(kind) })
        const up = (row) => ({ ...row, [kind]: structuredClone(value[kind]) })
        next = withMigration(next, p.rng.chance(0.5) ? up : { up, down: ({ [kind]: _, ...rest }) => rest })
      }
    }
  }
  const added = ["team", indexPathOf(kind)].filter((path) => path !== null && p.rng.chance(0.6))
  return { ...next, indexes: [...new Set([...next.indexes, ...added])] }
}

/** Most migrations here may change any field. Beside a unique index that ends the comparison, so few programs have one. */
const hasUnique = (p: Program): boolean => p.number % 5 === 4

const define = (p: Program, { indexes, migrations, model, unique }: Version) => {
  const others = indexes.filter((index) => index !== unique)
  const own = p.rng.chance(0.2) ? { on: unique, ignoreCase: true } : unique
  return p.reefkv.collection("users", {
    key: [Number],
    keyFields: ["id"],
    value: model.schema(),
    migrations,
    ...(hasUnique(p) ? { index: others, unique: [own] } : { index: [...others, own] })
  })
}

const someCalls = async (p: Program, name: string, version: Version, users, count: number): Promise<void> => {
  const calls = p.rng.shuffle(Object.entries({ ...reads(p, version), ...writes(p, version) })).slice(0, count)
  for (const [call, body] of calls) await p.step(`${name}: ${call}`, () => body(p.db.in(users)))
}

export const deploys = async (p: Program, library: Library): Promise<void> => {
  // A backfill in the background ends within a step.
  p.gridMs = 250
  await p.open()
  const { db } = p
  const kinds = Object.keys(library.fields)
  const model = Model.of(p, library, p.number === 0 ? ["tags"] : p.rng.shuffle(kinds).slice(0, 2))
  let version: Version = { model, indexes: ["name"], unique: "name", migrations: [] }
  let users: unknown
  await p.step(firstWrite, () => {
    users = define(p, version)
    return db.in(users).put(0, model.validInput(0))
  })
  await p.step("fill", async () => {
    for (let id = 0; id < idCount; id++) await db.in(users).put(id, model.input(id)).catch(ignoreError)
  })
  // Program 0 has one migration of each form, and both are correct.
  const changes =
    p.number === 0
      ? ["reversible rename", "rename"]
      : [p.rng.pick(["rename", "reversible rename", "computed value"]), p.rng.pick(Object.keys(migrations))]
  const added = p.number === 0 ? ["optional", "defaulted"] : [inTurn(p, kinds), p.rng.pick(kinds)]
  for (const [at, change] of changes.entries()) {
    const [older, olderUsers] = [version, users]
    await p.step("deploy", async () => {
      users = undefined
      version = await deploy(p, older, added[at], change)
      users = define(p, version)
    })
    if (olderUsers === undefined || users === undefined) return
    await p.step("newer: read all", () => db.in(users).list().toArray())
    await someCalls(p, "newer", version, users, p.rng.below(3))
    await someCalls(p, "older", older, olderUsers, 2)
    await p.shuffled({
      indexed: () => db.indexed(users),
      checkIndexes: () => db.checkIndexes(users, p.some({ repair: true }, 0.5)),
      "older: read all": () => db.in(olderUsers).list().toArray(),
      "upgrade and downgrade": async () => {
        await db.upgrade(users)
        if (p.number === 0 || p.rng.chance(0.6)) await db.downgrade(users, { migrations: older.migrations.length })
      }
    })
    await someCalls(p, "newer", version, users, 4)
    await someCalls(p, "older", older, olderUsers, 2)
    await p.step("dropIndex", () => db.dropIndex(users, p.rng.pick([older.unique, ...older.indexes])))
  }
}
