/** Checked by the compiler alone: the types of `sort`, `sum`, `groupBy`, `join` and `migration`. */
import { z } from "zod"
import {
  collection,
  type Database,
  type FindOptions,
  type List,
  type ListOptions,
  migration,
  type SortOptions,
  type Table,
  type TableReader,
  unchecked
} from "../../packages/reefkv/src/index.ts"

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
const typeOf = <Actual>(_: Actual) => ({ is: <Wanted>(..._: Equal<Actual, Wanted> extends true ? [] : [never]) => {} })

interface Log {
  userId: number | null
  project: string
  day: Date
  minutes?: number
  tags: Array<string>
}
const logs = collection("logs", { key: [Number], value: unchecked<Log>(), index: ["project", ["project", "day"]] })
const users = collection("users", { key: [Number], value: unchecked<{ name: string }>() })
const members = collection("members", { key: [String, Number], value: unchecked<{ role: string }>() })

export const sorts = (db: Database) => {
  const table = db.in(logs)
  table.list({ sort: [{ on: "minutes", reverse: true }, "day", (log, [id]) => log.tags.length + id], limit: 3 })
  table.by("project", "a", { sort: [{ on: (log) => log.project.toLowerCase() }], where: (log) => log.userId === 1 })
  table.byAny("project", ["a"], { sort: ["userId"] })
  table.listBy(["project", "day"], { prefix: ["a"], sort: ["minutes"] })
  const options: FindOptions<[number], Log> & SortOptions<[number], Log> = { sort: ["day"], limit: 1 }
  db.snapshot().in(logs).listBy("project", options)
  // @ts-expect-error: there is no such field
  table.list({ sort: ["minuets"] })
  // @ts-expect-error: an array has no order
  table.list({ sort: [{ on: "tags" }] })
  // @ts-expect-error: nor has an object
  table.list({ sort: [(log) => log] })
  // @ts-expect-error: there is no such option
  table.list({ sort: [{ on: "day", descending: true }] })
  // @ts-expect-error: nor such an option of the list
  table.list({ order: ["day"] })
}

export const totals = async (db: Database) => {
  const list = db.in(logs).list()
  typeOf(await list.sum("minutes")).is<number>()
  list.sum((log) => log.tags.length)
  // @ts-expect-error: the project is a string
  list.sum("project")
  typeOf(await list.groupBy((log) => ({ minutes: log.minutes }))).is<Array<{ minutes: number | null; count: number }>>()
  const groups = await list.groupBy(({ project }) => ({ project }), {
    sum: ["minutes"],
    min: { first: "day" },
    max: { longest: "minutes", tags: (log) => log.tags.length },
    sort: [{ on: "longest", reverse: true }, "project", (group) => group.minutes / group.count]
  })
  typeOf(groups).is<
    Array<{
      project: string
      count: number
      minutes: number
      first: Date | null
      longest: number | null
      tags: number | null
    }>
  >()
  list.groupBy((_, [id]) => ({ id }), {
    sum: { tags: (log) => log.tags.length },
    sort: [{ on: "tags", reverse: true }]
  })
  const all = await list.groupBy(() => ({}), { sum: { tags: (log) => log.tags.length }, min: ["day"] })
  typeOf(all).is<Array<{ count: number; tags: number; day: Date | null }>>()
  // @ts-expect-error: there is no such field
  list.groupBy(({ project }) => ({ project }), { sum: ["minuets"] })
  // @ts-expect-error: there is no such field
  list.groupBy(({ project }) => ({ project }), { max: { last: "dya" } })
  // @ts-expect-error: a group has no such field
  list.groupBy(({ project }) => ({ project }), { sort: ["minutes"] })
  // @ts-expect-error: an array has no order
  list.groupBy(({ tags }) => ({ tags }))
  // @ts-expect-error: the fields of a group need names
  list.groupBy((log) => log.project)
  // @ts-expect-error: the elements of an array have no names
  list.groupBy((log) => [log.project])
  // @ts-expect-error: a date has no fields
  list.groupBy((log) => log.day)
  // @ts-expect-error: the function is synchronous
  list.groupBy(async ({ project }) => ({ project }))

  // Unlike an object literal, an interface does not fit an index signature.
  interface Period {
    year: number
    month?: number
  }
  const periodOf = ({ day }: Log): Period => ({ year: day.getUTCFullYear() })
  typeOf(await list.groupBy(periodOf, { sort: ["year"] })).is<
    Array<{ year: number; month: number | null; count: number }>
  >()
  typeOf(await list.groupBy(({ minutes }) => ({ size: minutes ? "some" : "none" }))).is<
    Array<{ size: "none" | "some"; count: number }>
  >()
}

export const joins = async (db: Database) => {
  const groups = await db
    .in(logs)
    .list()
    .groupBy(({ project, userId }) => ({ project, userId }))
  typeOf(await db.in(users).join(groups, { on: "userId", as: "user" })).is<
    Array<{ project: string; userId: number | null; count: number; user: { name: string } | undefined }>
  >()
  db.in(members).join(groups, { on: ["project", "userId"], as: "member" })
  // @ts-expect-error: the key is a number
  db.in(users).join(groups, { on: "project", as: "user" })
  // @ts-expect-error: the key has two parts
  db.in(members).join(groups, { on: "project", as: "member" })
  // @ts-expect-error: the parts are in another order
  db.in(members).join(groups, { on: ["userId", "project"], as: "member" })
}

export const genericInRow = async <Row extends { project: string; minutes: number }>(
  table: TableReader<[number], Row, never>
) => {
  const list = table.list({ sort: [(row) => row.minutes] })
  const groups = await list.groupBy(({ project }) => ({ project }), { sum: { minutes: (row) => row.minutes } })
  return groups.map(({ count, minutes, project }): [string, number, number] => [project, count, minutes])
}

type Listing<Row> = Pick<TableReader<[number], Row, never>, "join" | "list">

/** Lists, tables and options of other row types fit where they did without these methods. */
export const widerTypes = <Row extends { project: string }>(
  db: Database,
  generic: Table<[number], Row, Row, never>,
  options: [
    FindOptions,
    FindOptions<[number], { project: string }>,
    FindOptions<[number], Record<string, unknown> | Log>
  ]
) => {
  const list = db.in(logs).list()
  const lists: [List<unknown, unknown>, List<[number], { project: string }>, List<[number], Log | undefined>] = [
    list,
    list,
    list
  ]
  const ofGeneric: List<[number], { project: string }> = generic.list(options[1])
  const ofUnknown: List<unknown, unknown> = generic.list()
  const readers: [Listing<unknown>, TableReader<[number], { project: string }, "project">] = [db.in(logs), db.in(logs)]
  type Note = { text: string }
  const notes = db.in(collection("notes", { key: [Number], value: unchecked<Note>() }))
  const loose: [Listing<Record<string, unknown>>, Listing<Note | Log>] = [notes, notes]
  const looseLists: [List<[number], Record<string, unknown>>, List<[number], Note | Log>] = [notes.list(), notes.list()]
  const genericReader: Listing<unknown> = generic
  const rowOf = <Key, Value>(one: List<Key, Value>) => one.first()
  typeOf(rowOf(list)).is<Promise<readonly [key: [number], value: Log] | undefined>>()
  const wrapped = (given?: ListOptions<[number], Log>) => db.in(logs).list(given)
  const table: Table<[number], Log, Log, "project", never> = { ...db.in(logs), list: wrapped }
  return [
    lists,
    ofGeneric,
    ofUnknown,
    readers,
    loose,
    looseLists,
    genericReader,
    table,
    options.map((one) => db.in(logs).list(one))
  ]
}

const v1 = z.object({ title: z.string(), urgent: z.boolean(), state: z.string().default("open") })
const v2 = z.object({
  title: z.string(),
  priority: z.coerce.number(),
  state: z.string().default("open"),
  labels: z.array(z.string()).default([])
})

export const migrations = () => {
  const up = migration(v1, v2, ({ urgent, ...rest }) => ({ ...rest, priority: urgent ? 3 : 2 }))
  const down = migration(v2, v1, ({ labels: _, priority, ...rest }) => ({ ...rest, urgent: priority > 2 }))
  collection("issues", { key: [Number], value: v2, migrations: [up, { up, down }, (old: object) => old] })
  migration(v1, v2, ({ title }) => {
    if (title === "") return { title, priority: 0, labels: ["untitled"] }
    return { title, priority: 1 }
  })
  // @ts-expect-error: the priority is missing
  migration(v1, v2, ({ title }) => ({ title }))
  // @ts-expect-error: `urgent` is left over
  migration(v1, v2, (old) => ({ ...old, priority: 1 }))
  // @ts-expect-error: `labels` is misspelt
  migration(v1, v2, ({ title }) => ({ title, priority: 1, lables: [] }))
  // @ts-expect-error: a row from before the default has no state
  migration(v1, v2, ({ state, title }) => ({ title, priority: state.length }))
  // @ts-expect-error: a migration is synchronous
  migration(v1, v2, async ({ title }) => ({ title, priority: 1 }))
  migration(z.number(), z.string(), (old) => old.toFixed())
  migration(z.string(), z.array(z.string()), (old) => [old])
  const kinds = z.union([z.object({ kind: z.literal("a"), a: z.number() }), z.object({ kind: z.literal("b") })])
  migration(v1, kinds, (old) => (old.urgent ? { kind: "a", a: 1 } : { kind: "b" }))
  migration(v1, z.object({ level: z.enum(["low", "high"]) }), (old) => ({ level: old.urgent ? "high" : "low" }))
  migration(unchecked<{ a: number }>(), unchecked<{ b?: number }>(), ({ a }) => ({ b: a }))
}
