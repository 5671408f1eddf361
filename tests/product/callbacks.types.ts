/** Checked by the compiler alone: a function with an optional parameter still fits where a callback is expected. */
import { type Routing, rawClientOver } from "@reefkv/client"
import { type } from "arktype"
import { z } from "zod"
import { searchWords } from "../../packages/reefkv/src/sql.ts"

export const mapped: Array<string> = ["a"].map(searchWords)
export const transformed: string = z.string().transform(searchWords).parse("a")
export const preprocessed: string = z.preprocess(searchWords, z.string()).parse("a")
export const piped: string = type("string").pipe(searchWords).assert("a")
export const clientsOf = (routings: Array<Routing>) => routings.map(rawClientOver)
new Set(["a"]).forEach(searchWords)
new Map([[new Date(), "a"]]).forEach(searchWords)

searchWords("a", { prefix: true })
// @ts-expect-error: a direct call still has its options checked.
searchWords("a", { prefixes: true })
