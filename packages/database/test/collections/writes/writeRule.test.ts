/** A write depends only on its arguments and the stored row: not on other reads, on restarts, or on the process that makes it. */
import { expect, test } from "bun:test"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { type } from "arktype"
import { Schema, SchemaGetter } from "effect"
import * as fc from "fast-check"
import * as v from "valibot"
import { z } from "zod"
import { ciOrHunt } from "../../../../../scripts/sample.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { CollectionError, collection, unchecked } from "../../../../reefkv/src/index.ts"

interface Product {
  readonly name: string
  readonly price: number
  readonly parts: ReadonlyArray<{ readonly id: number; readonly price: number }>
}
type MakeSchema = () => StandardSchemaV1<unknown, Product>

const capped = (price: number): number => Math.min(price, 100)

/** Each process makes its own schema, so that processes share nothing but the store. */
const libraries: Record<string, MakeSchema> = {
  zod: () => {
    const price = z.number().transform(capped)
    return z.object({ name: z.string().trim(), price, parts: z.array(z.object({ id: z.number(), price })) })
  },
  valibot: () => {
    const price = v.pipe(v.number(), v.transform(capped))
    return v.object({ name: v.pipe(v.string(), v.trim()), price, parts: v.array(v.object({ id: v.number(), price })) })
  },
  arktype: () => {
    const price = type("number").pipe(capped)
    return type({ "+": "delete", name: "string.trim", price, parts: type({ id: "number", price }).array() })
  },
  Effect: () => {
    const price = Schema.Number.pipe(
      Schema.decode({ decode: SchemaGetter.transform(capped), encode: SchemaGetter.passthrough() })
    )
    const parts = Schema.Array(Schema.Struct({ id: Schema.Number, price }))
    return Schema.toStandardSchemaV1(Schema.Struct({ name: Schema.Trim, price, parts }))
  }
}

const startProcess = (world: VirtualStore, name: string, makeSchema: MakeSchema) => {
  const db = world.process()
  const products = collection(name, { key: [Number], value: makeSchema() })
  return {
    db,
    products,
    table: db.in(products),
    newer: db.in(collection(name, { key: [Number], value: unchecked<Product>() }))
  }
}
type Process = ReturnType<typeof startProcess>

interface Arguments {
  readonly key: number
  readonly other: number
  readonly input: Product
  /** The rows that a browser has got as JSON. They outlive the process, and become stale. */
  readonly forms: Map<number, string>
}

const formOf = ({ forms, input, key }: Arguments): Product => ({
  ...input,
  ...JSON.parse(forms.get(key) ?? "{}"),
  name: input.name
})

const calls = {
  put: ({ table }, { input, key }) => table.put([key], input),
  insert: ({ table }, { input, key }) => table.insert([key], input),
  putMany: ({ table }, given) =>
    table.putMany([
      [[given.other], given.input],
      [[given.key], formOf(given)]
    ]),
  load: ({ table }, given) => table.load([[[given.key], formOf(given)]], { overwrite: true }),
  update: ({ table }, { input, key }) =>
    table.update([key], (row) => ({ ...row, parts: [...row.parts.slice(1), ...input.parts] })),
  upsert: ({ table }, { input, key }) => table.upsert([key], (row) => ({ ...input, ...row, name: input.name })),
  patch: ({ table }, { input, key }) => table.patch([key], { price: input.price }),
  delete: ({ table }, { key }) => table.delete(key),
  openForm: async ({ table }, { forms, key }) => void forms.set(key, JSON.stringify((await table.get(key)) ?? {})),
  saveForm: ({ table }, given) => table.put([given.key], formOf(given)),
  saveFormAs: ({ table }, given) => table.put([given.other], formOf(given)),
  copy: async ({ table }, { input, key, other }) => table.put([other], (await table.get(key)) ?? input),
  spread: ({ db, products }, { input, key, other }) =>
    db.transaction(async (tx) => tx.in(products).put([other], { ...input, ...(await tx.in(products).get(key)) })),
  addUnknown: ({ newer }, { key, other }) => newer.update([key], (row) => ({ ...row, bannedAt: new Date(other) }))
} satisfies Record<string, (process: Process, given: Arguments) => Promise<unknown>>

// With so few values, new input often equals a stored value.
const price = fc.constantFrom(1, 100, 10_000)
const step = fc.record({
  call: fc.constantFrom(...(Object.keys(calls) as Array<keyof typeof calls>)),
  key: fc.nat(2),
  other: fc.nat(2),
  input: fc.record({
    name: fc.constantFrom("Tea", " Tea ", "Rum"),
    price,
    parts: fc.array(fc.record({ id: fc.nat(2), price }), { maxLength: 2 })
  }),
  before: fc.constantFrom("get", "list", "restart", "other process")
})
const programs = await fc.sample(fc.array(step, { minLength: 40, maxLength: 40 }), { numRuns: ciOrHunt(2, 4) })

/** The outcome of each step, and all rows after it. */
const historyOf = async (start: () => Process, program: (typeof programs)[number], isDisturbed: boolean) => {
  const observer = start()
  let [own, second] = [start(), start()]
  const forms = new Map<number, string>()
  const history: Array<{ call: string; outcome: unknown; rows: unknown }> = []
  for (const { before, call, input, key, other } of program) {
    if (isDisturbed && before === "get") await own.table.get(other)
    if (isDisturbed && before === "list") await own.table.list().toArray()
    if (isDisturbed && before === "restart") own = await own.db.close().then(start)
    if (isDisturbed && before === "other process") [own, second] = [second, own]
    const outcome = await calls[call](own, { forms, input: structuredClone(input), key, other }).catch(
      (error: unknown) => {
        if (error instanceof CollectionError) return error.message.replace(own.products.name, "")
        throw error
      }
    )
    history.push({ call, outcome, rows: await observer.newer.list().toArray() })
  }
  return history
}

test.each(Object.entries(libraries))(
  "%s: reads, restarts and another process change no write",
  async (_, makeSchema) => {
    await using world = await virtualStore()
    for (const [at, program] of programs.entries()) {
      const quiet = await historyOf(() => startProcess(world, `quiet${at}`, makeSchema), program, false)
      expect(await historyOf(() => startProcess(world, `busy${at}`, makeSchema), program, true)).toEqual(quiet)
      // Equal histories would say little if the writes were refused.
      expect(quiet.filter(({ outcome }) => typeof outcome === "string").length).toBeLessThan(program.length / 4)
    }
  }
)
