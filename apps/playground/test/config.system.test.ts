/** `bun start --config FILE`, and the lines of a split that docs/internals/split.md quotes. */
import { expect, test } from "bun:test"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { preparedWorkplace, schedulerOf, testTimeoutMs } from "./support/play.ts"

const playWith = (workplace: ReturnType<typeof preparedWorkplace>, toml: string, ...args: ReadonlyArray<string>) => {
  const file = join(workplace.directory, "reefkv.toml")
  writeFileSync(file, toml)
  const all = ["--config", file, "--port", "0", "--stores", "1", "--load", workplace.data, ...args]
  return workplace.start("playground", all, { env: { TMPDIR: workplace.temporary } })
}

test(
  "the option of docs/internals/split.md prints each line that the page quotes, and Ctrl-C prints one line",
  async () => {
    const page = readFileSync(join(import.meta.dir, "../../../docs/internals/split.md"), "utf8")
    const [, option] = /`bun start (--[^`]+)`/.exec(page)
    const quoted = Array.from(page.matchAll(/ emits `\w+`: "(.*)"/g), ([, text]) => text)
    expect(quoted).toHaveLength(8)
    await using workplace = preparedWorkplace()
    const toml = '[storage]\nengine = "memory"\n[raftstore]\nregion-max-size = "16KiB"'
    const playground = playWith(workplace, toml, ...option.split(" "))
    await schedulerOf(playground)
    for (const text of quoted) await playground.waitForLine(new RegExp(`^${text.replaceAll("…", ".+")}`))
    await playground.waitForLine(/^region \d+ is too large \([\d.]+KiB, limit 16KiB\), and asks/)
    const { code, lines } = await playground.stop("SIGINT")
    expect([code, lines[0], lines.at(-1)]).toEqual([
      0,
      "starting 1 store with the engine memory, which keeps no files",
      "stopping the cluster"
    ])
  },
  testTimeoutMs
)

test(
  "flags override the file, whose other settings reach stores that are processes",
  async () => {
    await using workplace = preparedWorkplace()
    const toml = '[storage]\nengine = "memory"\n[raftstore]\nregion-max-size = "2KiB"\nregion-max-keys = 100'
    const data = join(workplace.directory, "kept")
    const flags = ["--engine", "sqlite", "--region-size", "1000000", "--data", data, "--processes", "--exit"]
    const { code, lines } = await playWith(workplace, toml, ...flags).awaitEnd(testTimeoutMs)
    expect(code).toBe(0)
    expect(lines.find((line) => line.startsWith("store-1"))).toEndWith(
      `the store starts with the engine sqlite, in ${data}/store-1`
    )
    expect(existsSync(join(data, "store-1/data.db"))).toBe(true)
    expect(lines.join("\n")).toMatch(/has too many keys \(\d+, limit 100\)/)
    expect(lines.join("\n")).not.toContain("too large")
  },
  testTimeoutMs
)
