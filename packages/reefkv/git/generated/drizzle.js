// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/drizzle.ts")
export const drizzleOf = built.drizzleOf
export const tablesOf = built.tablesOf
