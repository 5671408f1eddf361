import { expect, test } from "bun:test"
import * as v from "valibot"
import { z } from "zod"
import { withDefaults } from "../../src/schemas/migrations/withDefaults.ts"

const zodLeaf = z.object({ n: z.number().default(7) })
const valibotLeaf = v.object({ n: v.optional(v.number(), 7) })
const tree = z.object({ n: z.number().default(7), child: z.lazy(() => tree).optional() })

test.each([
  ["an object", z.object({ at: zodLeaf }), v.object({ at: valibotLeaf }), (leaf) => ({ at: leaf })],
  ["an optional object", z.optional(zodLeaf), v.optional(valibotLeaf), (leaf) => leaf],
  ["an array", z.array(zodLeaf), v.array(valibotLeaf), (leaf) => [{ n: 1 }, leaf]],
  ["a tuple", z.tuple([zodLeaf]), v.tuple([valibotLeaf]), (leaf) => [leaf]],
  ["a record", z.record(z.string(), zodLeaf), v.record(v.string(), valibotLeaf), (leaf) => ({ any: leaf })],
  ["a map", z.map(z.string(), zodLeaf), v.map(v.string(), valibotLeaf), (leaf) => new Map([["any", leaf]])],
  ["a union", z.union([z.string(), zodLeaf]), v.union([v.string(), valibotLeaf]), (leaf) => leaf],
  ["a recursive schema", tree, tree, (leaf) => ({ n: 1, child: { n: 2, child: leaf } })]
])(
  "a row that lacks only a default in %s gets it, also after complete rows",
  (_, zodSchema, valibotSchema, rowWith) => {
    for (const schema of [zodSchema, valibotSchema]) {
      expect(withDefaults(schema, rowWith({ n: 3 }))).toEqual(rowWith({ n: 3 }))
      expect(withDefaults(schema, rowWith({}))).toEqual(rowWith({ n: 7 }))
    }
  }
)
