/** The check of a migration's result passes every output of a schema, and finds missing fields and wrong basic types. */
import { describe, expect, test } from "bun:test"
import { runInNewContext } from "node:vm"
import { scope, type } from "arktype"
import { Effect, Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import * as mini from "zod/mini"
import { z as z3 } from "zod/v3"
import { unchecked } from "../../../reefkv/src/index.ts"
import { typeMismatchesIn } from "../../src/schemas/validation/typeMismatches.ts"

const pathsIn = (schema, value) => typeMismatchesIn(schema, value).map(({ path }) => path.join("."))

let runs = 0
/** A refinement or a transform. */
const counted = (value) => {
  runs += 1
  return value
}

/** Stands for a field that the value lacks. */
const absent = Symbol("absent")
const [date, invalidDate] = [new Date(0), new Date(Number.NaN)]
const all = [absent, null, Number.NaN, 1, "a", true, 1n, date, [], {}]

/** For each kind of schema, the values of a field that pass, and those that are broken. */
const kinds = {
  number: [
    [1, -0, Number.POSITIVE_INFINITY],
    [absent, undefined, null, Number.NaN, "1", 1n, date, [1], {}]
  ],
  refined: [
    [1, -1.5],
    [absent, Number.NaN, "1"]
  ],
  string: [[""], [absent, null, 1]],
  boolean: [
    [true, false],
    [absent, 0, "true"]
  ],
  bigint: [[1n], [absent, 1]],
  date: [
    [date, runInNewContext("new Date(0)")],
    [absent, invalidDate, 0, "1970-01-01"]
  ],
  enum: [
    ["a", "other"],
    [absent, 1]
  ],
  optional: [all, []],
  optionalObject: [
    [absent, null, { n: 1 }],
    [{}, { n: Number.NaN }]
  ],
  nullable: [
    [absent, null, 1],
    [Number.NaN, "1"]
  ],
  default: [
    [absent, 1],
    [Number.NaN, "1"]
  ],
  defaultNaN: [[absent, 1, Number.NaN], ["1"]],
  catch: [all, []],
  union: [
    [1, "a"],
    [absent, Number.NaN, true]
  ],
  tagged: [
    [{ tag: "a", n: 1 }, { tag: "b" }, { tag: "newer" }],
    [{ tag: "a" }, { tag: "a", n: Number.NaN }, {}, "a"]
  ],
  intersection: [[{ n: 1, s: "" }], [{ n: 1 }, { s: "" }]],
  transform: [all, []],
  // Coercions, pipes and codecs from a string to a number.
  toNumber: [[1], [absent, Number.NaN, "1"]],
  allowsNaN: [
    [1, Number.NaN],
    [absent, "1"]
  ],
  array: [
    [[], [1]],
    [absent, {}, [1, Number.NaN]]
  ],
  tuple: [
    [["a"], ["a", 1]],
    [[1], {}]
  ],
  trailing: [[["a", 1, 2, true]], [[1, true]]],
  record: [
    [{}, { a: 1, b: undefined }],
    [absent, { a: "1" }]
  ],
  someKeys: [[{ x1: 1, other: "a" }], [absent]],
  map: [[new Map([["a", 1]])], [{}, new Map([["a", Number.NaN]])]],
  set: [[new Set([1])], [[1], new Set(["1"])]],
  lazy: [
    [{ n: 1, next: [{ n: 2, next: [], unknown: "kept" }] }],
    [{ n: 1, next: [{ n: 2, next: [{ n: "3", next: [] }] }] }]
  ],
  unknown: [all, []]
}

/** These calls are the same in all forms of zod, and in valibot. */
const common = (z) => {
  const tree = z.object({ n: z.number(), next: z.array(z.lazy(() => tree)) })
  return {
    number: z.number(),
    string: z.string(),
    boolean: z.boolean(),
    bigint: z.bigint(),
    date: z.date(),
    optional: z.optional(z.number()),
    optionalObject: z.optional(z.object({ n: z.number() })),
    nullable: z.nullable(z.number()),
    union: z.union([z.number(), z.string()]),
    allowsNaN: z.union([z.number(), z.nan()]),
    array: z.array(z.number()),
    tuple: z.tuple([z.string(), z.optional(z.number())]),
    record: z.record(z.string(), z.number()),
    map: z.map(z.string(), z.number()),
    set: z.set(z.number()),
    lazy: tree,
    unknown: [z.unknown(), z.any()]
  }
}
const members = (z) => [z.object({ tag: z.literal("a"), n: z.number() }), z.object({ tag: z.literal("b") })]
const sides = (z) => [z.object({ n: z.number() }), z.object({ s: z.string() })]
const ofAllZods = (z) => ({
  ...common(z),
  enum: [z.enum(["a", "b"]), z.literal("a")],
  tagged: [z.discriminatedUnion("tag", members(z)), z.union(members(z))],
  intersection: z.intersection(...sides(z))
})
const ofClassicZod = (z) => ({
  ...ofAllZods(z),
  refined: [z.number().int().positive().refine(counted), z.number().brand("cents").readonly()],
  default: [z.number().default(0), z.string().default("0").transform(counted).pipe(z.number())],
  defaultNaN: z.number().default(Number.NaN),
  catch: z.number().catch(0),
  transform: [z.string().transform(counted), z.object({ n: z.number() }).transform(counted), z.custom(counted)],
  toNumber: [z.coerce.number(), z.string().transform(counted).pipe(z.number())]
})
const codecOf = (z) => z.codec(z.string(), z.number(), { decode: counted, encode: counted })

const effectTree = S.Struct({ n: S.Finite, next: S.Array(S.suspend(() => effectTree)) })
const arkMembers = type({ tag: "'a'", n: "number" }).or({ tag: "'b'" })

const libraries = {
  zod: [
    (field) => z.object({ field }),
    {
      ...ofClassicZod(z),
      string: [z.email(), z.string().trim(), z.templateLiteral(["a", z.number()])],
      optional: [
        z.number().optional(),
        z.number().nullish(),
        z.number().exactOptional(),
        z.int().default(0).optional()
      ],
      default: [...ofClassicZod(z).default, z.number().prefault(0), z.number().optional().default(0)],
      toNumber: [...ofClassicZod(z).toNumber, codecOf(z)],
      boolean: [z.boolean(), z.stringbool()],
      someKeys: z.looseRecord(z.string().startsWith("x"), z.number())
    }
  ],
  "zod mini": [
    (field) => mini.object({ field }),
    {
      ...ofAllZods(mini),
      refined: mini.int().check(mini.positive(), mini.refine(counted)),
      default: mini._default(mini.number(), 0),
      catch: mini.catch(mini.number(), 0),
      transform: mini.pipe(mini.string(), mini.transform(counted)),
      toNumber: [mini.coerce.number(), codecOf(mini)]
    }
  ],
  "zod 3": [(field) => z3.object({ field }), ofClassicZod(z3)],
  valibot: [
    (field) => v.object({ field }),
    {
      ...common(v),
      refined: v.pipe(v.number(), v.integer(), v.check(counted), v.brand("cents")),
      string: v.pipe(v.string(), v.trim(), v.email()),
      enum: [v.picklist(["a", "b"]), v.literal("a")],
      optional: [
        v.optional(v.number()),
        v.exactOptional(v.number()),
        v.nullish(v.number()),
        v.pipe(v.optional(v.string()), v.transform(counted), v.number())
      ],
      default: [v.optional(v.number(), 0), v.pipe(v.optional(v.string(), "0"), v.transform(counted), v.number())],
      catch: v.fallback(v.number(), 0),
      tagged: v.variant("tag", members(v)),
      intersection: v.intersect(sides(v)),
      transform: [v.pipe(v.string(), v.transform(counted)), v.lazy((input) => counted(input) && v.number())],
      toNumber: [v.pipe(v.string(), v.transform(counted), v.number()), v.pipe(v.string(), v.toNumber())]
    }
  ],
  arktype: [
    (field) => type({ field }),
    {
      number: "number",
      refined: type("number.integer > 0").narrow(counted),
      string: ["string", "string.email", "string.trim"],
      boolean: "boolean",
      bigint: "bigint",
      date: ["Date", "string.date.parse"],
      enum: "'a' | 'b'",
      optional: ["number?", "number | undefined"],
      optionalObject: [type({ n: "number" }).optional()],
      nullable: "number | null",
      default: "number = 0",
      union: "number | string",
      tagged: arkMembers,
      intersection: type({ n: "number" }).and({ s: "string" }),
      transform: [type("string").pipe(counted), type("string").pipe(counted, type("number"), counted)],
      toNumber: ["string.numeric.parse", type("string").pipe(counted, type("number"))],
      allowsNaN: ["number | number.NaN", type.schema({ domain: "number", numberAllowsNaN: true })],
      array: "number[]",
      tuple: type(["string", "number?"]),
      trailing: type(["string", "...", "number[]", "boolean"]),
      record: "Record<string, number>",
      someKeys: type({ "[/^x/]": "number" }),
      lazy: scope({ tree: { n: "number", next: "tree[]" } }).export().tree,
      unknown: "unknown"
    }
  ],
  Effect: [
    (field) => S.toStandardSchemaV1(S.Struct({ field })),
    {
      number: S.Finite,
      refined: S.Int.check(S.isGreaterThan(0), S.makeFilter(counted)),
      string: [S.String, S.Trim, S.TemplateLiteral(["a", S.Finite])],
      boolean: S.Boolean,
      bigint: S.BigInt,
      date: [S.Date, S.DateFromString],
      enum: S.Literals(["a", "b"]),
      optional: [S.optional(S.Finite), S.optionalKey(S.Finite), S.UndefinedOr(S.Finite)],
      optionalObject: S.optionalKey(S.Struct({ n: S.Finite })),
      nullable: S.NullOr(S.Finite),
      default: [S.withDecodingDefault, S.withDecodingDefaultKey].map((add) => S.Finite.pipe(add(Effect.succeed(0)))),
      catch: S.Finite.pipe(S.catchDecoding(() => Effect.succeedSome(0))),
      union: S.Union([S.Finite, S.String]),
      tagged: S.Union([S.Struct({ tag: S.Literal("a"), n: S.Finite }), S.Struct({ tag: S.Literal("b") })]),
      toNumber: S.FiniteFromString,
      allowsNaN: [S.Number, S.NumberFromString],
      array: S.Array(S.Finite),
      tuple: S.Tuple([S.String, S.optionalKey(S.Finite)]),
      trailing: S.TupleWithRest(S.Tuple([S.String]), [S.Finite, S.Boolean]),
      record: S.Record(S.String, S.Finite),
      someKeys: S.Record(S.TemplateLiteral(["x", S.String]), S.Finite),
      map: S.ReadonlyMap(S.String, S.Finite),
      set: S.ReadonlySet(S.Finite),
      lazy: effectTree,
      unknown: [S.Unknown, S.Struct({})]
    }
  ]
}

describe.each(Object.keys(libraries))("%s", (library) => {
  const [objectWith, fields] = libraries[library]
  test.each(Object.keys(fields))("%s", (kind) => {
    const [passing, broken] = kinds[kind]
    for (const schema of [fields[kind]].flat().map(objectWith)) {
      const isBroken = (field) => pathsIn(schema, field === absent ? {} : { field }).length > 0
      runs = 0
      expect(passing.filter(isBroken)).toEqual([])
      expect(broken.filter(isBroken)).toEqual(broken)
      expect(runs).toBe(0)
    }
  })
})

test("a value that is no object is checked as a whole", () => {
  for (const schema of [
    z.number(),
    mini.number(),
    z3.number(),
    v.number(),
    type("number"),
    S.toStandardSchemaV1(S.Int)
  ]) {
    expect([pathsIn(schema, 1), pathsIn(schema, Number.NaN), pathsIn(schema, {})]).toEqual([[], [""], [""]])
  }
})

test("everything passes without a schema, and with an unknown library", () => {
  const other = { "~standard": { version: 1, vendor: "other", validate: () => ({ issues: [{ message: "no" }] }) } }
  for (const schema of [unchecked(), other]) expect(all.flatMap((value) => pathsIn(schema, value))).toEqual([])
})

test("a default of zod passes even if it lacks a required field", () => {
  const schema = z.object({ limits: z.object({ seats: z.number() }).default({}) })
  expect([pathsIn(schema, { limits: {} }), pathsIn(schema, { limits: { a: 1 } })]).toEqual([[], ["limits.seats"]])
})

test("a default in the first step of a pipe counts at any depth", () => {
  const shaped = (n) => z.object({ list: z.array(z.object({ n })), pair: z.tuple([z.object({ n })]), id: z.string() })
  const schema = shaped(z.number().default(0)).pipe(shaped(z.number()))
  expect(pathsIn(schema, { list: [{}, { n: "1" }], pair: [{}] })).toEqual(["list.1.n", "id"])
})

test("an object that occurs twice is checked in both places", () => {
  const shared = { n: 1 }
  const schema = z.object({ a: z.object({ n: z.number() }), b: z.object({ n: z.string() }) })
  expect(pathsIn(schema, { a: shared, b: shared })).toEqual(["b.n"])
})

test("valibot's wrappers can rule out null and undefined again", () => {
  const nullish = v.nullish(v.number())
  const schema = v.object({
    a: v.nonNullable(v.nullable(v.number())),
    b: v.nonOptional(nullish),
    c: v.nonNullish(nullish)
  })
  expect(pathsIn(schema, { a: null, b: null, c: null })).toEqual(["a", "c"])
  expect(pathsIn(schema, {})).toEqual(["a", "c"])
})

test.each([
  ["null", z.string().check(z.overwrite((text: string | null) => text || null)), ""],
  ["undefined", mini.string().check(mini.overwrite((text?: string) => text || undefined)), ""],
  ["parsed JSON", z.string().overwrite((text) => JSON.parse(text)), "[1]"],
  ["fewer fields", z.object({ a: z.int(), b: z.int() }).check(z.overwrite(({ a }) => ({ a }))), { a: 1, b: 2 }]
])("an overwrite of zod may return %s", (_, field, input) => {
  const schema = z.object({ field })
  expect(pathsIn(schema, schema.parse({ field: input }))).toEqual([])
})

test("an overwrite of zod excuses neither NaN nor an invalid date, and trim excuses nothing", () => {
  const fields = { cents: z.number().overwrite(Math.round), at: z.date().overwrite(counted), name: z.string().trim() }
  const value = { cents: Number.NaN, at: invalidDate }
  expect(pathsIn(z.object(fields), value)).toEqual(["cents", "at", "name"])
  expect(pathsIn(z.object(fields).overwrite(counted), value)).toEqual(["cents", "at"])
})

test("each broken field is named by its path", () => {
  const schema = z.object({ id: z.string(), lines: z.array(z.object({ cents: z.int() })) })
  expect(pathsIn(schema, { lines: [{ cents: 1 }, { cents: Number.NaN }] })).toEqual(["id", "lines.1.cents"])
})

test("the check ends for a cyclic value, and for schemas without an end", () => {
  const cyclic = { n: 1, next: [] }
  cyclic.next.push(cyclic, cyclic)
  const itself = z.union([z.number(), z.lazy(() => itself)])
  const endless = () => z.union([z.number(), z.lazy(endless)])
  expect([pathsIn(common(z).lazy, cyclic), pathsIn(itself, 1), pathsIn(endless(), 1)]).toEqual([[], [], []])
})

test("zod's slugify excuses nothing, and an intersection with an overwrite still refuses NaN", () => {
  expect(pathsIn(z.object({ slug: z.string().slugify() }), {})).toEqual(["slug"])
  const both = z.intersection(z.object({ cents: z.number() }).overwrite(counted), z.object({ name: z.string() }))
  expect(pathsIn(both, { cents: Number.NaN, name: "tea" })).toEqual(["cents"])
  expect(pathsIn(both, { name: "tea" })).toEqual([])
})

test("an overwrite that tidies is known whatever its source is, and any other is tried only once", () => {
  // A minifier or a new version of zod changes the source.
  const renamed = z.string().overwrite((text) => `${text}`.trim())
  expect(pathsIn(z.object({ slug: renamed }), {})).toEqual(["slug"])
  for (const form of ["NFC", "NFD", "NFKC", "NFKD"])
    expect(pathsIn(z.object({ slug: z.string().normalize(form) }), {})).toEqual(["slug"])

  let calls = 0
  const ofProgram = z.string().overwrite((text) => `${text}${calls++}`)
  const blankIsNull = z.string().overwrite((text) => text.trim() || null)
  const escaping = z.string().overwrite((text) => text.trim().replaceAll("&", "&amp;"))
  for (const slug of [ofProgram, ofProgram.slugify(), blankIsNull, escaping])
    expect(pathsIn(z.object({ slug }), {})).toEqual([])
  expect(calls).toBe(1)
})

test("the overwrites of zod/mini excuse nothing", () => {
  const name = mini.string().check(mini.trim(), mini.toLowerCase(), mini.toUpperCase(), mini.normalize())
  expect(pathsIn(mini.object({ name }), {})).toEqual(["name"])
})

test("zod's slugify in a schema of zod/mini excuses nothing", () => {
  expect(pathsIn(mini.object({ slug: mini.string().check(z.slugify()) }), {})).toEqual(["slug"])
})
