// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/sql.ts")
export const openSql = built.openSql
export const searchWords = built.searchWords
