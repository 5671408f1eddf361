// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/index.ts")
export const CollectionError = built.CollectionError
export const KvError = built.KvError
export const UnrecoverableError = built.UnrecoverableError
export const collection = built.collection
export const connect = built.connect
export const migration = built.migration
export const open = built.open
export const queue = built.queue
export const unchecked = built.unchecked
export const wordsOf = built.wordsOf
