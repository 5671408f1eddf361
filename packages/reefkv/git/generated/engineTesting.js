// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/engineTesting.ts")
export const testEngine = built.testEngine
