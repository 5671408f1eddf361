/** A module for `--definition`, with stored rows that are no valid input of their schemas. */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection } from "../../../reefkv/src/index.ts"

const tidy = z.string().trim().toLowerCase()
const length = z.string().transform((text) => text.length)

export const samples = (): Array<[name: string, schema: StandardSchemaV1, rows: Array<unknown>]> => [
  ["untidy", z.object({ name: tidy }), [{ name: " Ada " }]],
  ["short", z.object({ name: z.string().min(3).trim() }), [{ name: "a" }]],
  ["zod3", z3.object({ name: z3.string().min(3).trim() }), [{ name: "a" }, { name: " ada " }]],
  ["valibot", v.object({ name: v.pipe(v.string(), v.minLength(3), v.trim()) }), [{ name: "a" }, { name: " ada " }]],
  ["whole", tidy, [" Ada "]],
  ["nested", z.object({ all: z.array(z.object({ name: tidy, length })) }), [{ all: [{ name: "Ada", length: 3 }] }]],
  ["converted", z.object({ name: tidy, length }), [{ name: "Ada", length: 3 }]],
  ["absent", z.object({ a: z.string(), b: z.string().nullable() }), [{ a: "x" }, { b: "y" }]],
  ["dropped", z.object({ a: z.string() }).transform(({ a }) => (a === "-" ? {} : { a })), [{}, { a: "x" }]],
  ["renamed", z.object({ Name: z.string() }).transform(({ Name }) => ({ name: Name })), [{ name: "a" }]],
  ["buffer", z.object({ data: z.instanceof(Buffer) }), [{ data: Buffer.from("ab") }]]
]

export const definitions = Object.fromEntries(
  samples().map(([name, value]) => [name, collection(name, { key: [Number], value })])
)
export const stricter = collection("stricter", {
  key: [Number],
  value: z.object({ name: tidy, length: z.number().max(2) })
})
