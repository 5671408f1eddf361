// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/keyv.ts")
export const keyvStore = built.keyvStore
