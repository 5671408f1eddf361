import { test } from "bun:test"
import { runSimulation } from "./simulated.mjs"

test("simulate", runSimulation, 120_000)
