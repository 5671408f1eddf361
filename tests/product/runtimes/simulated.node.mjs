/** For Node and Deno. */
import { test } from "node:test"
import { runSimulation, runUnhandledRejection } from "./simulated.mjs"

test("simulate", runSimulation)
test("an unhandled rejection", { skip: "Deno" in globalThis }, runUnhandledRejection)
