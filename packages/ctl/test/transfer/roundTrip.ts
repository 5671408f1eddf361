/** The collections of the round trip. */
import { z } from "zod"
import { collection, unchecked } from "../../../reefkv/src/index.ts"

export const texts = collection("texts", { key: [String], value: z.string() })

export const anyValues = collection("anyValues", {
  key: [String, Number, BigInt, Boolean, Uint8Array],
  value: unchecked()
})

export const anyFields = collection("anyFields", { key: [Number], value: z.record(z.string(), z.unknown()) })

export const orders = collection("orders", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: z.object({
    id: z.int(),
    name: z.string(),
    note: z.string().nullish(),
    code: z.union([z.string(), z.number()]).nullable(),
    price: z.number().optional(),
    big: z.bigint().optional(),
    isPaid: z.boolean().default(false),
    at: z.date().optional(),
    lines: z.array(z.object({ sku: z.string(), at: z.date().nullable() })).optional()
  })
})

/** The collection `parcels` before its migration, which changes the type of a field and adds another. */
export const oldParcels = () =>
  collection("parcels", { key: [Number], value: z.object({ zip: z.number(), note: z.string().optional() }) })

export const parcels = collection("parcels", {
  key: [Number],
  value: z.object({ zip: z.string(), note: z.string().optional(), city: z.string() }),
  migrations: [(old) => ({ city: "unknown", ...old, zip: String(old.zip) })]
})
