import { readFileSync } from "node:fs"
import { join } from "node:path"
import { makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { scaled } from "../../packages/node/src/testing/deadlines.ts"

export const timeoutMs = 900_000

/** Just below the time after which the hunt ends a job. */
export const fullSizeTimeoutMs = 3_500_000

const runBench = async (names: ReadonlyArray<string>, flags: ReadonlyArray<string>, limitMs: number) => {
  await using workplace = makeWorkplace()
  const { directory } = workplace
  const args = [...names, "--directory", directory, "--json", join(directory, "out.json"), ...flags]
  const bench = spawnProcess({
    name: "bench",
    main: join(import.meta.dir, "../src/main.ts"),
    args,
    cwd: import.meta.dir
  })
  // Unlike SIGKILL, this lets a benchmark that hangs stop its servers.
  const timer = setTimeout(() => bench.signal("SIGTERM"), scaled(0.9 * limitMs))
  const { code, lines } = await bench.ended.finally(() => clearTimeout(timer))
  if (code !== 0) throw new Error(`bench ended with ${code}:\n${lines.slice(-40).join("\n")}`)
  const jsonOf = (name: string) =>
    JSON.parse(readFileSync(join(directory, names.length > 1 ? `${name}-out.json` : "out.json"), "utf8"))
  return { output: lines.join("\n"), json: Object.fromEntries(names.map((name) => [name, jsonOf(name)])) }
}

/** Runs `bench NAMES --tiny`, and returns its output and the JSON of each benchmark. */
export const runTiny = (names: ReadonlyArray<string>, ...flags: ReadonlyArray<string>) =>
  runBench(names, ["--tiny", ...flags], timeoutMs)

/** Runs one benchmark without `--tiny`, prints its figures for the hunt's log, and returns its JSON. */
export const runFullSize = async (name: string, ...flags: ReadonlyArray<string>) => {
  const { json, output } = await runBench([name], flags, fullSizeTimeoutMs)
  console.log(output)
  return json[name]
}
