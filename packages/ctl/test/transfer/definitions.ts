/** The module that the tests pass as `--definition`. */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { type } from "arktype"
import { Schema } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection, unchecked } from "../../../reefkv/src/index.ts"

export const people = collection("people", {
  key: [Number],
  keyFields: ["id"],
  unique: ["name"],
  value: z.object({
    id: z.number(),
    name: z.string().trim(),
    zip: z.string().optional(),
    balance: z.number().optional(),
    active: z.boolean().optional(),
    joined: z.date().optional(),
    big: z.bigint().optional(),
    note: z.string().nullish(),
    visits: z.array(z.object({ at: z.date() })).optional()
  })
})

export const anything = collection("anything", {
  key: [String, Number, BigInt, Boolean, Uint8Array],
  value: unchecked()
})
export const texts = collection("texts", { key: [String], value: z.record(z.string(), z.string()) })

export const prices = collection("prices", {
  key: [String],
  value: z.object({ name: z.string(), cents: z.number().transform(Math.round) })
})

const renamed = ({ mail }: { mail: string }) => ({ email: mail })
export const oldUsers = collection("users", { key: [Number], value: z.object({ mail: z.string() }) })
export const newUsers = collection("users", {
  key: [Number],
  value: z.object({ email: z.string() }),
  migrations: [renamed]
})
export const indexedUsers = collection("users", {
  key: [Number],
  value: z.object({ email: z.string() }),
  unique: ["email"],
  migrations: [renamed]
})

const note = z.object({ id: z.string(), text: z.string() })
export const notes = collection("notes", {
  key: [String],
  keyFields: ["id"],
  generate: "uuidv7",
  value: note,
  unique: ["text"]
})
export const tickets = collection("tickets", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: note.extend({ id: z.number() }),
  unique: ["text"]
})

export const libraries = {
  valibot: collection("valibot", {
    key: [Number],
    value: v.object({ at: v.date(), n: v.number(), s: v.optional(v.string()) })
  }),
  arktype: collection("arktype", { key: [Number], value: type({ at: "Date", n: "number", "s?": "string" }) }),
  effect: collection("effect", {
    key: [Number],
    value: Schema.toStandardSchemaV1(
      Schema.Struct({ at: Schema.Date, n: Schema.Number, s: Schema.optionalKey(Schema.String) })
    )
  })
}

const withWords = <Post extends { title: string }>(post: Post) => ({ ...post, words: post.title.split(" ") })
export const posts = collection("posts", {
  key: [Number],
  value: z.object({ title: z.string().min(1), likes: z.int() }).transform(withWords)
})

/** It refuses its own output. */
export const offers = collection("offers", {
  key: [Number],
  value: z.object({
    name: z.union([z.string(), z.number()]),
    cents: z
      .number()
      .max(100)
      .transform((euros) => euros * 100),
    until: z.string().transform((text) => new Date(text)),
    hash: z
      .string()
      .max(3)
      .overwrite((text) => `hash(${text})`)
  })
})

const named = (name: string, value: StandardSchemaV1<{ name: string }>) => collection(name, { key: [Number], value })
export const trimming = {
  zod: named("trimZod", z.object({ name: z.string().trim().toLowerCase().min(2) })),
  own: named(
    "trimOwn",
    z.object({
      name: z
        .string()
        .min(2)
        .transform((text) => text.trim())
    })
  ),
  valibot: named("trimValibot", v.object({ name: v.pipe(v.string(), v.trim(), v.minLength(2)) })),
  arktype: named("trimArktype", type({ name: type("string.trim").to("string >= 2") })),
  effect: named(
    "trimEffect",
    Schema.toStandardSchemaV1(Schema.Struct({ name: Schema.Trim.check(Schema.isMinLength(2)) }))
  )
}

export const revised = collection("revised", {
  key: [Number],
  value: z.object({ revision: z.int() }),
  onWrite: (_, stored) => ({ revision: (stored?.revision ?? 0) + 1 })
})

export const foreign = collection("foreign", {
  key: [String],
  value: z.object({
    note: z.string().nullable(),
    ok: z.boolean().optional(),
    at: z.date().optional(),
    big: z.bigint().optional(),
    data: z.instanceof(Uint8Array).optional()
  })
})

const product = z.object({
  name: z.string(),
  cents: z.number(),
  isNew: z.boolean().optional(),
  note: z.string().nullish(),
  size: z
    .object({ w: z.number(), at: z.date() })
    .transform((size) => size)
    .optional(),
  revision: z.int().default(0)
})
const onWrite = (value, stored) => {
  if (value.cents < 0) throw new Error("no negative price")
  return { ...value, revision: (stored?.revision ?? 0) + 1 }
}
export const products = collection("products", { key: [String], value: product, onWrite })
export const keyedProducts = collection("keyedProducts", {
  key: [String],
  keyFields: ["name"],
  value: product,
  onWrite
})
export const anyProducts = collection("anyProducts", {
  key: [Uint8Array],
  value: unchecked(),
  onWrite: (value) => [value]
})
export const oldStock = collection("stock", {
  key: [Number],
  value: z.object({ n: z.number() }),
  onWrite: (value) => value
})
export const newStock = collection("stock", {
  key: [Number],
  value: z.object({ count: z.number(), before: z.number().optional() }),
  migrations: [
    { up: ({ n, ...rest }) => ({ ...rest, count: n }), down: ({ count, ...rest }) => ({ ...rest, n: count }) }
  ],
  onWrite: (value, stored) => ({ ...value, before: stored?.count })
})

export const uniqueUsers = collection("users", { key: [Number], value: unchecked(), unique: ["mail"] })
