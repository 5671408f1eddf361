/** The added fields that docs/reference/deploys.md calls safe, for each library and each use of a field. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Effect, Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { sampleOf } from "../../../../../scripts/sample.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { rowsOf } from "../../../src/format/layout.ts"
import { observed } from "../../observed.ts"
import { define, errorOf, outcome, teams } from "../references/teams.ts"
import { libraries } from "./schemaLibraries.ts"

let world: VirtualStore
let events: Array<{ type: string; field?: string; message?: string }>
let scans = 0
beforeEach(async () => {
  world = await virtualStore()
  events = []
  const db = world.process()
  await db.in(teams).putMany([1, 2, 3, 4].map((id) => [id, {}]))
})
afterEach(() => world.close())

/** A program that records its events, and counts its scans of all rows. */
const program = () =>
  world.process(
    { onEvent: (event) => events.push(event) },
    {
      snapshot: (options) =>
        observed(world.store.snapshot(options), ({ page }) => {
          if (page && Buffer.compare(page.range.start, rowsOf("users")) === 0) scans++
        })
    }
  )
const ids = async (list) => (await list.keys()).map((key) => key.at(-1))
const withWords = (row) => ({ ...row, words: row.title.split(" ") })
const reference = (on) => ({ index: [on], references: [{ on, to: teams }] })

const uses = {
  reference: reference("team"),
  unique: { unique: ["team"] },
  index: { index: ["team"] },
  "key field": { key: [Number, Number], keyFields: ["team", "id"], ...reference("team") }
}
const changes = ["default", "nested default", "optional", "own default"]

describe.each(Object.entries(libraries))("%s", (name, lib) => {
  const { array, number, object, optional, standard, string, transformed, withDefault } = lib
  const schemaOf = ({ hasTransform, isOptional }, change?) => {
    const plain = object({
      id: number,
      title: string,
      team: change === "own default" ? withDefault(number, 4) : isOptional ? optional(number) : number,
      meta: object({ note: string, ...(change === "nested default" && { added: withDefault(number, 7) }) }),
      ...(change === "default" && { added: withDefault(number, 7) }),
      ...(change === "optional" && { added: optional(number) })
    })
    return standard(hasTransform ? transformed(plain, withWords) : plain)
  }
  const rowOf = (id, team?) => ({ id, title: `a b${id}`, meta: { note: "" }, ...(team && { team }) })
  const cases = Object.keys(uses).flatMap((use) =>
    changes.flatMap((change) =>
      [false, true].flatMap((hasTransform) =>
        (use === "key field" ? [false] : [false, true]).map((isOptional) => ({ use, change, hasTransform, isOptional }))
      )
    )
  )

  // In CI each case runs with one library.
  const names = Object.keys(libraries)
  const sample = sampleOf(cases, (_, at) => names[(at + Math.floor(at / names.length)) % names.length] === name)

  test.each(sample)("$use, added $change, transform $hasTransform, optional $isOptional", async (given) => {
    const { change, hasTransform, isOptional, use } = given
    const options = { ...uses[use], index: [...(uses[use].index ?? []), ...(hasTransform ? ["words[]"] : [])] }
    const [before, after] = [undefined, change].map((one) =>
      define("users", { ...options, value: schemaOf(given, one) })
    )
    const [oldDb, newDb] = [program(), program()]
    const [older, newer] = [oldDb.in(before), newDb.in(after)]
    const put = (table, id, team?) => table.put(use === "key field" ? [team, id] : [id], rowOf(id, team))
    await put(older, 1, 1)
    if (isOptional) await put(older, 2)
    await oldDb.indexed(before)
    const isOwn = change === "own default"
    if (isOwn && use === "reference") {
      expect((await errorOf(put(newer, 3, 2))).message).toContain("team must not get its value from a default")
      expect(await outcome(put(older, 3, 2))).toBe("ok")
      return
    }

    // Only a default can make a read of zod 4 run a transform, which may then compute an absent optional field.
    const mayCompute = name === "zod" && hasTransform && change !== "optional" && isOptional && use !== "reference"
    scans = 0
    expect(await ids(newer.by("team", 1))).toEqual([1])
    expect(scans > 0).toBe(isOwn || mayCompute)
    const [first] = await newer.list().values()
    expect(first.added ?? first.meta.added).toBe(change === "default" || change === "nested default" ? 7 : undefined)

    await put(newer, 3, 2)
    await newDb.indexed(after)
    await put(older, 4, 3)
    if (isOptional && !isOwn) await Promise.all([put(older, 5), put(newer, 6)])
    for (const table of [older, newer]) {
      if (options.references) expect(await outcome(put(table, 7, 9))).toBe("missing-parent")
      if (options.unique) expect(await outcome(put(table, 7, 3))).toBe("taken")
      const rows = await table.list().values()
      scans = 0
      for (const team of [1, 2, 3, 4])
        expect(await ids(table.by("team", team))).toEqual(rows.filter((row) => row.team === team).map(({ id }) => id))
      if (hasTransform) expect(await table.by("words[]", "a").count()).toBe(rows.length)
      expect(scans).toBe(0)
    }
    if (options.references) expect(await outcome(oldDb.in(teams).delete(2))).toBe("has-children")
    expect((await newDb.checkIndexes(after)).faults).toBe(0)
    expect(events.filter(({ type }) => type !== "indexes-filled")).toEqual([])
  })

  const fills = [
    ["team", {}, { team: 9 }, {}],
    ["owner.team", {}, { owner: { team: 9, role: "admin" } }, { owner: { role: "admin" } }],
    ["teams[]", {}, { teams: [9] }, {}],
    ["lines[].team", { lines: [{}, { team: 1 }] }, { lines: [{ team: 9 }, { team: 1 }] }, {}]
  ]
  test.each(fills)("a transform that fills the reference %s makes no orphan", async (on, stored, filled, rest) => {
    const fields = { lines: optional(array(object({ team: optional(number) }))), added: withDefault(number, 7) }
    const value = standard(transformed(object(fields), (row) => ({ ...row, ...filled })))
    const db = program()
    await db.in(define("users", reference(on))).put(1, stored)
    for (const migrations of [[], [(row) => row]]) {
      const users = define("users", { ...reference(on), value, migrations })
      expect(await db.in(users).get(1)).toEqual({ ...stored, ...rest, added: 7 })
      expect(await outcome(db.in(users).put(2, stored))).toBe("missing-parent")
      expect(await db.checkReferences(users)).toEqual({ rows: 1, missing: 0, orphans: [] })
      expect(await db.in(users).by(on, 9).count()).toBe(0)
    }
  })

  test("a write stores and checks the parent that a transform gives, and a repair does not invent one", async () => {
    const plain = object({ team: optional(number), added: withDefault(number, 7) })
    const value = standard(transformed(plain, (row) => ({ ...row, team: Math.max(row.team ?? 0, 3) })))
    const users = define("users", { ...reference("team"), value })
    const db = program()
    await db.in(define("users", reference("team"))).putMany([
      [1, {}],
      [2, { team: 2 }]
    ])
    await db.checkIndexes(users, { repair: true })
    await db.in(users).put(3, { team: 2 })
    expect(await outcome(db.in(users).put(4, { team: 5 }))).toBe("missing-parent")
    expect((await db.in(users).list().values()).map(({ team }) => team)).toEqual([undefined, 2, 3])
    const deletes = await Promise.all([1, 2, 3].map((id) => outcome(db.in(teams).delete(id))))
    expect(deletes).toEqual(["ok", "has-children", "has-children"])
  })

  test("a unique reference can be absent, although a version without the reference may compute it", async () => {
    const value = schemaOf({ hasTransform: true, isOptional: true }, "default")
    const db = program()
    await db.in(define("users", { unique: ["team"], value })).put(1, rowOf(1))
    const users = define("users", { unique: ["team"], references: [{ on: "team", to: teams }], value })
    expect(await outcome(db.in(users).put(2, rowOf(2)))).toBe("ok")
  })

  test.each([{}, { added: 7 }])("a repair keeps the gap of %j for a version without the reference", async (stored) => {
    const plain = object({ team: optional(number), added: withDefault(number, 7) })
    const value = standard(transformed(plain, (row) => ({ team: 1, ...row })))
    const computing = define("users", { index: ["team"], value })
    await program().indexed(computing)
    const db = program()
    await db.in(define("users", { index: ["team"] })).put(1, stored)
    const users = define("users", { ...reference("team"), value, index: ["team", "added"] })
    await db.indexed(users)
    await db.checkIndexes(users, { repair: true })
    expect(await db.in(users).get(1)).toEqual({ added: 7 })
    expect((await db.in(computing).get(1)).team).toBe(1)
    expect(await ids(db.in(computing).by("team", 1))).toEqual([1])
  })

  test("without the transform, an absent unique field is refused until db.upgrade", async () => {
    const [before, after] = [true, false].map((hasTransform) =>
      define("users", { unique: ["team"], value: schemaOf({ hasTransform, isOptional: true }, "default") })
    )
    const db = program()
    await db.in(before).put(1, rowOf(1))
    expect((await errorOf(db.in(after).put(2, rowOf(2)))).message).toContain("call db.upgrade")
    await db.upgrade(after)
    expect(await outcome(db.in(after).put(2, rowOf(2)))).toBe("ok")
  })
})

const fallback = { team: 1, added: 7 }
const withTeam = (row) => ({ team: 1, ...row })
const ofZod = z.object({ team: z.number(), added: z.number().default(7) })
const ofZod3 = z3.object({ team: z3.number(), added: z3.number().default(7) })
const ofValibot = v.object({ team: v.number(), added: v.optional(v.number(), 7) })
const ofEffect = S.Struct({ team: S.Number, added: libraries.Effect.withDefault(S.Number, 7) })
test.each(
  Object.entries({
    "zod preprocess": z.preprocess(withTeam, ofZod),
    "zod catch": ofZod.catch(fallback).transform((row) => row),
    "zod union": z.union([ofZod, ofZod.omit({ team: true })]).transform(withTeam),
    "zod 3 preprocess": z3.preprocess(withTeam, ofZod3),
    "valibot pipe": v.pipe(v.unknown(), v.transform(withTeam), ofValibot),
    "valibot fallback": v.fallback(v.pipe(ofValibot, v.transform(withTeam)), fallback),
    "Effect catchDecoding": S.toStandardSchemaV1(ofEffect.pipe(S.catchDecoding(() => Effect.succeedSome(fallback))))
  })
)("a search finds the row in which %s supplies a required field", async (_, value) => {
  const db = program()
  await db.in(define("users", { index: ["team"] })).put(1, {})
  const users = db.in(define("users", { index: ["team"], value }))
  expect((await users.get(1)).team).toBe(1)
  expect(await ids(users.by("team", 1))).toEqual([1])
})

test("a transform of the reference's own field is not mistaken for a default when another field gains one", async () => {
  const team = z
    .number()
    .optional()
    .transform((id) => id ?? 9)
  const value = z.object({ team, added: z.number().default(7) }).transform((row) => row)
  const db = program()
  await db.in(define("users", reference("team"))).put(1, {})
  const users = db.in(define("users", { ...reference("team"), value }))
  expect([await outcome(users.put(2, { team: 1 })), await outcome(users.put(3, {}))]).toEqual(["ok", "missing-parent"])
  expect(await users.get(1)).toEqual({ added: 7 })
})

test("a reference beside a transform gets its default of null", async () => {
  const value = z.object({ team: z.number().nullable().default(null) }).transform((row) => row)
  const db = program()
  await db.in(define("users", reference("team"))).put(1, {})
  expect(await db.in(define("users", { ...reference("team"), value })).get(1)).toEqual({ team: null })
  expect(events).toEqual([])
})

test("a transform makes no orphan in a field whose name looks like a path", async () => {
  const plain = z.object({ "a.team": z.number().optional(), added: z.number().default(7) })
  const db = program()
  await db.in(define("users", { ...reference("a.team"), value: plain.omit({ added: true }) })).put(1, {})
  const value = plain.transform((row) => ({ "a.team": 9, ...row }))
  expect(await db.in(define("users", { ...reference("a.team"), value })).get(1)).toEqual({ added: 7 })
})

test("a read keeps the default of a suspended Effect schema, which release 0.12 accepts in a reference", async () => {
  const value = S.toStandardSchemaV1(
    S.Struct({ team: S.suspend(() => libraries.Effect.withDefault(S.Number, 1)), added: ofEffect.fields.added })
  )
  const db = program()
  await db.in(define("users", reference("team"))).put(1, {})
  expect(await db.in(define("users", { ...reference("team"), value })).get(1)).toEqual({ team: 1, added: 7 })
})

test("a reference is refused if the schema's defaults cannot be inspected", async () => {
  const value = { "~standard": { version: 1, vendor: "other", validate: (row) => ({ value: withTeam(row) }) } }
  const users = program().in(define("users", { ...reference("team"), value }))
  expect((await errorOf(users.put(1, {}))).message).toContain("a schema that ReefKV cannot inspect")
})
