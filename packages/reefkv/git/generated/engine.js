// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/engine.ts")
export const defineEngine = built.defineEngine
export const engineLimits = built.engineLimits
