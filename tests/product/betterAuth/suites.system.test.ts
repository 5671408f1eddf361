/** Runs better-auth's published adapter suites in vitest, which they need, with the package installed from its tarball. */
import { afterAll, expect, test } from "bun:test"
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import manifest from "../../../packages/reefkv/package.json" with { type: "json" }
import { ciOrHunt } from "../../../scripts/sample.ts"
import { run, writeTarball } from "../installable.ts"
import suites from "./suites/package.json" with { type: "json" }

const timeoutMs = 900_000
const root = mkdtempSync(join(tmpdir(), "reefkv-better-auth-"))
afterAll(() => rmSync(root, { recursive: true, force: true }), timeoutMs)

test("the suites have the version of better-auth that the adapter is compiled with", () => {
  expect(suites.dependencies["better-auth"]).toBe(manifest.devDependencies["better-auth"])
})

test(
  "the adapter passes better-auth's suites",
  () => {
    const user = join(root, "user")
    cpSync(join(import.meta.dir, "suites"), user, { recursive: true })
    run([process.execPath, "install", "--frozen-lockfile"], user)
    run([process.execPath, "add", writeTarball(root)], user)
    const vitest = ["node", "node_modules/vitest/vitest.mjs", "run", "--silent", "--reporter=dot", "--reporter=json"]
    const { exitCode, stderr } = Bun.spawnSync([...vitest, "--outputFile=report.json"], {
      cwd: user,
      env: { ...process.env, BETTER_AUTH_TELEMETRY: "0", NO_COLOR: "1", WITH_VARIANTS: ciOrHunt("", "1") }
    })
    // A log keeps only the start of a message, so the failures come first, without vitest's lines of dots and dashes.
    if (exitCode !== 0) throw new Error(`vitest failed: ${stderr.toString().replaceAll("⎯", "")}`)
    const { numPassedTests, numTotalTests } = JSON.parse(readFileSync(join(user, "report.json"), "utf8"))
    const count = ciOrHunt(134, 468)
    expect({ numPassedTests, numTotalTests }).toEqual({ numPassedTests: count, numTotalTests: count })
  },
  timeoutMs
)
