// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/betterAuth.ts")
export const reefkvAdapter = built.reefkvAdapter
