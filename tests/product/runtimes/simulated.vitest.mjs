import { test } from "vitest"
import { runSimulation, runUnhandledRejection } from "./simulated.mjs"

test("simulate", runSimulation)
test("an unhandled rejection", runUnhandledRejection)
