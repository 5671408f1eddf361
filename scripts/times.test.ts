import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { readTimes, recordTimes } from "./times.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-times-"))
afterAll(() => rmSync(folder, { recursive: true }))

test.skipIf(process.platform !== "linux")(
  "a file is charged for the processes of its last hook, and the next is not",
  () => {
    const busy = "while (process.cpuUsage().user + process.cpuUsage().system < 300_000);"
    const hook = `afterAll(() => Bun.spawnSync([process.execPath, "-e", "${busy}"]))`
    writeFileSync(join(folder, "a.test.ts"), `test("a", () => {}); ${hook}`)
    writeFileSync(join(folder, "b.test.ts"), 'test("b", () => {})')
    const TEST_TIMES = join(folder, "measured.tsv")
    const args = ["--preload", join(import.meta.dir, "timesPreload.ts"), "./a.test.ts", "./b.test.ts"]
    Bun.spawnSync([process.execPath, "test", ...args], { cwd: folder, env: { ...process.env, TEST_TIMES } })
    expect(readTimes(TEST_TIMES).map(({ cpuSeconds, file }) => [basename(file), cpuSeconds > 0.25])).toEqual([
      ["a.test.ts", true],
      ["b.test.ts", false]
    ])
  }
)

test("the list keeps the last run of each file that exists, the costliest first", () => {
  const path = join(folder, "list.tsv")
  const of = (name: string, cpuSeconds: number) => ({ cpuSeconds, seconds: 9, file: `scripts/${name}.test.ts` })
  recordTimes([of("times", 5), of("tiers", 2), of("deleted", 7)], path)
  recordTimes([of("times", 1)], path)
  expect(readTimes(path)).toEqual([of("tiers", 2), of("times", 1)])
})
