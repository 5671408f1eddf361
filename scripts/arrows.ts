/**
 * `bun run arrows`: checks the rules of .dependency-cruiser.cjs, and that no imports form a cycle. Types count, because a
 * reader must find a file to begin with. The tool's own rule for cycles searches the graph again for each import, which
 * takes longer than all the rest.
 */
import { readFileSync } from "node:fs"
import { relative, resolve } from "node:path"
import { cruise, format } from "dependency-cruiser"
import extractOptions from "dependency-cruiser/config-utl/extract-depcruise-options"
import { importedFiles } from "../packages/reefkv/scripts/pastEntries.ts"
import { cyclesOf } from "./cycles.ts"

const options = await extractOptions("./.dependency-cruiser.cjs")
const { output } = await cruise(["packages", "apps", "bench", "tests/chaos", "tests/sim", "examples"], options)
if (typeof output === "string") throw new Error("dependency-cruiser has returned a report instead of the modules")
console.log((await format(output, { outputType: "err" })).output)

const written = output.modules.filter(({ source }) => !source.startsWith("packages/wire/src/generated/"))
const cycles = cyclesOf(new Map(written.map((one) => [one.source, one.dependencies.map(({ resolved }) => resolved)])))
for (const cycle of cycles) console.log(`  error no-cycles: ${cycle.join(" →\n    ")}`)

const matches = (patterns: string | ReadonlyArray<string> = [], path: string): boolean =>
  [patterns].flat().some((pattern) => new RegExp(pattern).test(path))

/** The tool sees only an entry, so the rules between parts are applied here to the files behind it. */
const partRules = (options.ruleSet?.forbidden ?? []).filter(({ name }) => name?.startsWith("part-"))
const broken = written.flatMap(({ source }) => {
  const rules = partRules.filter((rule) => "from" in rule && matches(rule.from.path, source))
  const files = rules.length === 0 ? [] : importedFiles(resolve(source), readFileSync(source, "utf8"))
  return [...new Set(files.map((file) => relative(".", file).replaceAll("\\", "/")))].flatMap((file) =>
    rules
      .filter((rule) => "to" in rule && matches(rule.to.path, file) && !matches(rule.to.pathNot, file))
      .map(({ name }) => `  error ${name}: ${source} → ${file}`)
  )
})
for (const line of broken) console.log(line)
// dependency-cruiser starts a process of TypeScript and never closes it, which would keep Bun running.
process.exit(output.summary.error + cycles.length + broken.length === 0 ? 0 : 1)
