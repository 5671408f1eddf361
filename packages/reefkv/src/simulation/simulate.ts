/** The entry of the simulation. It imports the simulator only when it is called. */
import { areTimersFaked, errorIn, refuseOldNode } from "@reefkv/database"
import { removeLeftovers } from "./Patches.ts"
import type { SimulateOptions, SimulationReport } from "./SimulateOptions.ts"

let isRunning = false

/**
 * Runs your application's code on a simulated cluster with faults, once for each seed. Time is virtual, and a seed
 * always gives the same run. Rejects with a SimulationError that names the first failing seed and tells its story.
 *
 *    await simulate({
 *      processes: { ada: (db) => book(db, "ada"), bob: (db) => book(db, "bob") },
 *      check: async (db) => assert.equal(await db.in(seats).count(), 1)
 *    })
 */
export const simulate = async <State = undefined>(options: SimulateOptions<State>): Promise<SimulationReport> => {
  refuseOldNode("simulate")
  // Before 1.5, Bun cannot update named imports, so `import { setTimeout } from "node:timers"` would stay real.
  const { bun = "" } = process.versions
  if (/^1\.[0-4]\./.test(bun)) throw errorIn("simulate", `it needs Bun 1.5 or later; this is Bun ${bun}`)
  if (isRunning) {
    const problem =
      "another simulation is running, and only one can replace the timers at a time. Await each call, and do not run " +
      "these tests concurrently. If an earlier test has timed out, raise its timeout"
    throw errorIn("simulate", problem, "refused")
  }
  removeLeftovers()
  // The driver waits with `process.nextTick`, which a test can fake without faking the timers.
  if (areTimersFaked() || "clock" in process.nextTick) {
    throw errorIn("simulate", "fake timers are on. Turn them off, because a simulation has its own time", "refused")
  }
  isRunning = true
  try {
    const { runSeeds } = await import("./runSeeds.ts")
    return await runSeeds(options)
  } finally {
    isRunning = false
  }
}
