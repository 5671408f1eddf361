import { readFileSync } from "node:fs"
import { join } from "node:path"
import { makeWorkplace, spawnProcess } from "@reefkv/process/testing"
import { scaled } from "../../packages/process/src/testing/deadlines.ts"

export const timeoutMs = 900_000

/** Runs `bench NAMES --tiny`, and returns its output and the JSON of each benchmark. */
export const runTiny = async (names: ReadonlyArray<string>, ...flags: ReadonlyArray<string>) => {
  await using workplace = makeWorkplace()
  const { directory } = workplace
  const args = [...names, "--tiny", "--directory", directory, "--json", join(directory, "out.json"), ...flags]
  const bench = spawnProcess({
    name: "bench",
    main: join(import.meta.dir, "../src/main.ts"),
    args,
    cwd: import.meta.dir
  })
  // Unlike SIGKILL, this lets a benchmark that hangs stop its servers.
  const timer = setTimeout(() => bench.signal("SIGTERM"), scaled(0.9 * timeoutMs))
  const { code, lines } = await bench.ended.finally(() => clearTimeout(timer))
  if (code !== 0) throw new Error(`bench ended with ${code}:\n${lines.slice(-40).join("\n")}`)
  const jsonOf = (name: string) =>
    JSON.parse(readFileSync(join(directory, names.length > 1 ? `${name}-out.json` : "out.json"), "utf8"))
  return { output: lines.join("\n"), json: Object.fromEntries(names.map((name) => [name, jsonOf(name)])) }
}
