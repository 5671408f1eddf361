import { expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import * as mini from "zod/mini"
import { z as z3 } from "zod/v3"
import { eachElement } from "../../src/format/indexPaths.ts"
import { basicTypesAt } from "../../src/schemas/structure/basicTypesAt.ts"

const zodLike = (z) =>
  z.object({
    at: z.date(),
    note: z.optional(z.string()),
    lines: z.array(z.object({ count: z.nullable(z.number()) })),
    free: z.unknown()
  })

test.each([
  ["zod", zodLike(z)],
  ["zod mini", zodLike(mini)],
  ["zod 3", zodLike(z3)],
  ["valibot", zodLike(v)],
  [
    "arktype",
    type({ at: "Date", "note?": "string", lines: type({ count: "number | null" }).array(), free: "unknown" })
  ],
  [
    "Effect",
    S.toStandardSchemaV1(
      S.Struct({
        at: S.DateFromString,
        note: S.optionalKey(S.String),
        lines: S.Array(S.Struct({ count: S.NullOr(S.Int) })),
        free: S.Unknown
      })
    )
  ]
])("%s states the basic types of its fields", (_, schema) => {
  expect(basicTypesAt(schema, ["at"])).toEqual(new Set(["date"]))
  expect(basicTypesAt(schema, ["note"])).toEqual(new Set(["string", "undefined"]))
  expect(basicTypesAt(schema, ["lines"])).toEqual(new Set(["array"]))
  expect(basicTypesAt(schema, ["lines", eachElement, "count"])).toEqual(new Set(["number", "null"]))
  expect(basicTypesAt(schema, ["free"])).toBeUndefined()
  expect(basicTypesAt(schema, ["free", "inner"])).toBeUndefined()
  expect(basicTypesAt(schema, ["undeclared"])).toBeUndefined()
})

test("the type after a transform is unknown, unless a later step states it", () => {
  const parsed = z.string().transform(Number)
  expect(basicTypesAt(parsed, [])).toBeUndefined()
  expect(basicTypesAt(parsed.pipe(z.number()), [])).toEqual(new Set(["number"]))
})
