/** The module that the tests pass as `--definition`. */
import { type } from "arktype"
import { Schema } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection, unchecked } from "../../src/index.ts"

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
  value: z.object({ name: z.string(), cents: z.number().transform((euros) => euros * 100) })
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
