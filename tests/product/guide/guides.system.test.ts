/**
 * Runs the commands and programs of docs/guide as they stand there: guide/house.sh gives them a machine of their own, with the
 * addresses and folders that the guides use. The chapter "Upgrade" is tested in apps/playground/test/upgrade.system.test.ts, and the
 * guide for Go, Java and Rust by `bun run conformance guide`.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { join } from "node:path"
import { nextRelease } from "../../../scripts/changelog.ts"
import { clusterRuntime, quickRuntime } from "../../../scripts/runTests.ts"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { Reader } from "./Reader.ts"

const timeoutMs = 1_200_000
const house = join(import.meta.dir, "house.sh")
const root = join(import.meta.dir, "../../..")

/** The test has no use for an audit, or for news of npm itself. */
const quietNpm = { npm_config_audit: "false", npm_config_fund: "false", npm_config_update_notifier: "false" }

/** CI has built the executable already, and runs it with the settings that save CPU time. The hunt does neither. */
const operatorEnv = ciOrHunt({ ...clusterRuntime, GUIDE_EXECUTABLE: process.env["TEST_EXECUTABLE"] ?? "" }, {})

const inHouse = (env: Readonly<Record<string, string>>, ...command: ReadonlyArray<string>) =>
  Bun.spawnSync(
    [
      "unshare",
      ...(process.getuid?.() === 0 ? [] : ["--map-root-user"]),
      ...["--mount", "--net", "--pid", "--fork", "--kill-child", "sh", house, root, ...command]
    ],
    { env: { ...process.env, HOME: homedir(), ...env }, stdout: "pipe", stderr: "pipe" }
  )

/** Not on other systems than Linux, nor where containers may not make namespaces or the command `ip` is missing. */
const canBuildHouses =
  Bun.which("unshare") !== null && Bun.which("ip", { PATH: `${process.env["PATH"]}:/sbin:/usr/sbin` }) !== null
    ? inHouse({}, "true").exitCode === 0
    : false

const skipped = canBuildHouses ? "" : " (skipped: this machine has no namespaces, or no `ip`)"

const read = (guide: string, env: Readonly<Record<string, string>>): void => {
  const { exitCode, stderr } = inHouse(env, process.execPath, "test", join(import.meta.dir, `${guide}.ts`))
  expect(exitCode, stderr.toString()).toBe(0)
}

test.skipIf(!canBuildHouses)(
  `docs/guide/operate.md works as written${skipped}`,
  () => read("operate", operatorEnv),
  timeoutMs
)

describe("docs/guide/use.md", () => {
  const releaseFiles = () => ["package.json", "CHANGELOG.md"].map((name) => readFileSync(join(root, name), "utf8"))
  const [manifest = "", notes = ""] = releaseFiles()
  let home: string
  let version: string
  let printed: string

  // The packages are installed here, because a house has no network.
  beforeAll(() => {
    home = mkdtempSync(join(tmpdir(), "reefkv-guide-"))
    version = nextRelease(notes, JSON.parse(manifest).version).version
    rmSync(join(root, "out", `reefkv-${version}`), { recursive: true, force: true })
    mkdirSync(join(home, "shop"))
    writeFileSync(join(home, "shop/package.json"), "{}")
    symlinkSync(root, join(home, "reefkv"))
    const [install = ""] = new Reader("use.md").blocks("Install").map(({ text }) => text)
    const env = { ...process.env, ...quietNpm, ...ciOrHunt(quickRuntime, {}), HOME: home }
    const { exitCode, stderr, stdout } = Bun.spawnSync(["bash", "-ec", install], { cwd: root, env, stderr: "pipe" })
    expect(exitCode, stderr.toString()).toBe(0)
    printed = stdout.toString()
  }, timeoutMs)
  afterAll(() => rmSync(home, { recursive: true }))

  test("its dry run of a release makes the tarball with the next version, and changes no file", () => {
    expect(printed).toContain(`reefkv ${version}\n`)
    const started = Bun.spawnSync([process.execPath, join(root, "out", `reefkv-${version}`, "reefkv.js"), "--version"])
    expect(started.stdout.toString()).toContain(version)
    expect(releaseFiles()).toEqual([manifest, notes])
  })

  test.skipIf(!canBuildHouses)(`works as written${skipped}`, () => read("use", { HOME: home }), timeoutMs)
})
