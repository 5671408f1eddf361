/** `bun replay.ts PLAN` runs one case of the late-request sweep, and prints its requests. A failed test prints its PLAN. */
import { runPlan } from "./runPlan.ts"

const { broken, trace } = await runPlan(JSON.parse(process.argv[2]))
console.log([...trace, ...broken.map((rule) => `BROKEN: ${rule}`)].join("\n"))
process.exitCode = broken.length === 0 ? 0 : 1
