/**
 * `bun run arrows`: checks the rules of .dependency-cruiser.cjs, and that no imports form a cycle. Types count, because a
 * reader must find a file to begin with. The tool's own rule for cycles searches the graph again for each import, which
 * takes longer than all the rest.
 */
import { cruise, format } from "dependency-cruiser"
import extractOptions from "dependency-cruiser/config-utl/extract-depcruise-options"
import { cyclesOf } from "./cycles.ts"

const options = await extractOptions("./.dependency-cruiser.cjs")
const { output } = await cruise(["packages", "apps", "bench", "chaos", "examples"], options)
if (typeof output === "string") throw new Error("dependency-cruiser has returned a report instead of the modules")
console.log((await format(output, { outputType: "err" })).output)

const written = output.modules.filter(({ source }) => !source.startsWith("packages/wire/src/generated/"))
const cycles = cyclesOf(new Map(written.map((one) => [one.source, one.dependencies.map(({ resolved }) => resolved)])))
for (const cycle of cycles) console.log(`  error no-cycles: ${cycle.join(" →\n    ")}`)
// dependency-cruiser starts a process of TypeScript and never closes it, which would keep Bun running.
process.exit(output.summary.error + cycles.length === 0 ? 0 : 1)
