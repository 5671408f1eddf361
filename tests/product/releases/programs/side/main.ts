/** `main.ts CHECKOUT CASE...` runs programs on the code of CHECKOUT, and prints the trace of each as a line. */
import "./virtualClock.ts"
import { join } from "node:path"
import { parseCase } from "../cases.ts"
import { concurrent } from "../kinds/concurrent.ts"
import { counters } from "../kinds/counters.ts"
import { deploys } from "../kinds/deploys.ts"
import { loops } from "../kinds/loops.ts"
import { queues } from "../kinds/queues.ts"
import { references } from "../kinds/references.ts"
import { rows } from "../kinds/rows.ts"
import { loadLibrary } from "../schemas/libraries.ts"
import { traceMark } from "../Trace.ts"
import { Hang, Program } from "./Program.ts"

const programs = { concurrent, counters, deploys, loops, queues, references, rows }
const [checkout, ...cases] = process.argv.slice(2)
const release = await import(join(checkout, "packages/reefkv/src/index.ts"))

let cpuBeforeMs = 0
for (const name of cases) {
  const { kind, library, number } = parseCase(name)
  const program = new Program(name, number, release)
  let hangs = false
  try {
    await programs[kind](program, await loadLibrary(library, program.reefkv))
    await program.step("close", () => program.db.close())
  } catch (error) {
    if (!(error instanceof Hang)) throw error
    hangs = true
  }
  await program.companions.disposeAsync()
  const { system, user } = process.cpuUsage()
  const cpuMs = (system + user) / 1_000 - cpuBeforeMs
  cpuBeforeMs += cpuMs
  await Bun.write(Bun.stdout, `${traceMark}${JSON.stringify({ ...program.trace, cpuMs })}\n`)
  // The tasks of this program would disturb the next one, which gets a new process.
  if (hangs) break
}
process.exit(0)
