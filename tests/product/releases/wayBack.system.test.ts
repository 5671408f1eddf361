/** What the previous release does before, during and after the upgrade of a directory. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempDisposableSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { upgradeDirectory } from "@reefkv/embedded/tools"
import { directoryBytes } from "@reefkv/node/testing"
import { Effect } from "effect"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"
import { librariesIn } from "./libraries.ts"
import { mismatchesIn } from "./mismatches.ts"

const { commit, version } = previousRelease
const today = join(import.meta.dir, "../../..")
const rowsPerRun = 300

const bundles = mkdtempSync(join(tmpdir(), "reefkv-bundles-"))
afterAll(() => rmSync(bundles, { recursive: true }))
const libraryOf = librariesIn(bundles)

const run = async (checkout: string, directory: string, round: number, end: "close" | "kill") => {
  const program = `
    const { collection, open, unchecked } = await import(${JSON.stringify(await libraryOf(checkout))})
    const db = await open(${JSON.stringify(directory)}, {
      onEvent: ({ type }) => type === "upgrade-progress" || console.log(type)
    }).catch((error) => process.exit(void console.log(error.message)))
    const rows = db.in(collection("rows", { key: [Number], value: unchecked() }))
    console.log(await rows.count())
    await rows.putMany(Array.from({ length: ${rowsPerRun} }, (_, i) => [[i * 100 + ${round}], "x".repeat(i)]))
    await db.raw.put("round", "${round}")
    ${end === "kill" ? 'process.kill(process.pid, "SIGKILL")' : "await db.close()"}`
  const child = Bun.spawn([process.execPath, "-e", program], { stderr: "inherit" })
  const [output] = await Promise.all([child.stdout.text(), child.exited])
  return output.trim()
}

test.skipIf(!hasCommit(commit))(
  `${version} continues after an interrupted upgrade, and refuses the finished one without changing a byte`,
  async () => {
    const released = await checkoutOf(commit)
    using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-upgrade-"))
    const directory = folder.path
    let round = 0
    const write = async (checkout: string, end: "close" | "kill") =>
      expect(await run(checkout, directory, round, end)).toBe(String(round++ * rowsPerRun))
    await write(released, "close")
    await write(released, "kill")
    // The copy of the store is complete by then, and lacks what the release writes next.
    const onProgress = ({ percent }) => (percent >= 60 ? Effect.interrupt : Effect.void)
    expect(await Effect.runPromiseExit(upgradeDirectory(directory, { onProgress }))).toMatchObject({ _tag: "Failure" })
    await write(released, "close")
    for (const end of ["kill", "close"] as const) {
      await write(today, end)
      const before = directoryBytes(directory)
      expect(await run(released, directory, round, "close")).toContain("use the newer program")
      expect(directoryBytes(directory)).toEqual(before)
    }
    expect(await mismatchesIn(join(directory, "store"))).toEqual([])
  },
  180_000
)
