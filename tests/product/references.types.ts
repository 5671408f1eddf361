/** Checked by the compiler alone: the option `references`. */
import { z } from "zod"
import { collection, type Database, type ReferenceReport, unchecked } from "../../packages/reefkv/src/index.ts"

const tenants = collection("tenants", { key: [String], value: unchecked<{ name: string }>() })
const plans = collection("plans", { key: [String, Number], value: unchecked<{ price: number }>() })
const value = z.object({
  id: z.number(),
  tenant: z.string(),
  previous: z.number().nullish(),
  lines: z.array(z.object({ plan: z.number() }))
})

const invoices = collection("invoices", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value,
  index: [["tenant", "lines[].plan"], "previous"],
  references: [
    { on: "tenant", to: tenants },
    { on: ["tenant"], to: tenants },
    { on: ["tenant", "lines[].plan"], to: plans },
    { on: "previous", to: "self" }
  ],
  onWrite: (invoice) => ({ ...invoice, tenant: invoice.tenant.trim() })
})

// @ts-expect-error: no such field
collection("a", { key: [Number], value, references: [{ on: "tenent", to: tenants }] })
// @ts-expect-error: the parent's key is a string
collection("a", { key: [Number], value, references: [{ on: "id", to: tenants }] })
// @ts-expect-error: the parent's key has two parts
collection("a", { key: [Number], value, references: [{ on: "tenant", to: plans }] })
// @ts-expect-error: the parts are swapped
collection("a", { key: [Number], value, references: [{ on: ["id", "tenant"], to: plans }] })
// @ts-expect-error: the own key is a number
collection("a", { key: [Number], value, references: [{ on: "tenant", to: "self" }] })
// @ts-expect-error: a name is not a definition
collection("a", { key: [Number], value, references: [{ on: "tenant", to: "tenants" }] })

// Explicit type arguments need none for the parents.
collection<[NumberConstructor], typeof value, never, "tenant", ["id"], "serial">("a", { key: [Number], value })
collection<[NumberConstructor], typeof value, never, "tenant">("a", {
  key: [Number],
  value,
  index: ["tenant"],
  references: [{ on: "tenant", to: tenants }]
})

export const use = async (db: Database): Promise<[number, ReferenceReport, boolean]> => [
  (await db.in(invoices).create({ tenant: "a", lines: [] })).id,
  await db.checkReferences(invoices),
  await db.dropReference(invoices, ["tenant", "oldId"])
]
