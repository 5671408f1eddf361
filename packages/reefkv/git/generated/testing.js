// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/testing.ts")
export const advanceClock = built.advanceClock
export const databaseForEachTest = built.databaseForEachTest
