/** Installs the repository by its git URL into an empty folder, with npm and with Bun, as the README says. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { build } from "esbuild"
import { deadLinks } from "../../../scripts/deadLinks.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { writeRepository } from "../installable.ts"
import { gitInstalls, wordsOf } from "../readmeCommands.ts"

const installTimeoutMs = 900_000
const root = mkdtempSync(join(tmpdir(), "reefkv-git-"))
afterAll(() => rmSync(root, { recursive: true, force: true }), installTimeoutMs)

const run = async (cwd, ...command) => {
  const child = Bun.spawn(command, { cwd, stdout: "pipe", stderr: "pipe" })
  const [out, err] = await Promise.all([child.stdout.text(), child.stderr.text()])
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed:\n${out}\n${err}`)
  return { out, err }
}

let url: string
beforeAll(() => {
  url = writeRepository(root)
}, installTimeoutMs)

const program = `
  import { open } from "reefkv"
  import { keyvStore } from "reefkv/keyv"
  import driver from "reefkv/unstorage"
  import { defineEngine } from "reefkv/engine"
  import { testEngine } from "reefkv/engine/testing"
  testEngine(defineEngine({ kind: "own", durable: false, open() {} }), { test() {} })
  const db = await open(process.argv[2])
  const before = await db.total(["runs"])
  await db.add(["runs"], 1n)
  console.log(before, await db.total(["runs"]), typeof keyvStore, typeof driver)
  await db.close()`

/** Bundles the program, and returns what the bundle prints when it runs. */
const bundleAndRun = async (user, platform) => {
  const outfile = join(user, `${platform}.mjs`)
  await build({
    entryPoints: [join(user, "app.js")],
    bundle: true,
    format: "esm",
    platform,
    outfile,
    logLevel: "silent"
  })
  const { stderr, stdout } = Bun.spawnSync([process.execPath, outfile, ":memory:"], { cwd: user })
  return `${stdout}${stderr}`
}

/** Returns what the first program wrote to its standard error. */
const installAndUse = async (name, command) => {
  const user = join(root, name)
  mkdirSync(user)
  writeFileSync(join(user, "package.json"), '{ "type": "module" }')
  writeFileSync(join(user, "app.js"), program)
  await run(user, ...wordsOf(command).map((word) => (word.startsWith("git+") ? url : word)))
  const app = [process.execPath, "app.js", "app.db"]
  expect(await bundleAndRun(user, "browser")).toContain("error: reefkv runs on a server")
  if (name === "bun")
    expect(await bundleAndRun(user, "node")).toContain("error: reefkv was installed from git and bundled before")
  const first = await run(user, ...app)
  expect(first.out).toBe("0n 1n function function\n")
  expect(await run(user, ...app)).toEqual({ out: "1n 2n function function\n", err: "" })
  expect(await bundleAndRun(user, "node")).toBe("0n 1n function function\n")

  copyFileSync(join(import.meta.dir, "../runtimes/sql.mjs"), join(user, "sql.mjs"))
  expect((await run(user, process.execPath, "sql.mjs")).out).toBe("2 9007199254740993\n")

  const page = 'console.log((await fetch("http://" + process.env.REEFKV_PD + "/dashboard/")).status)'
  const start = [process.execPath, "node_modules/.bin/reefkv", "start", "--port", "0"]
  expect((await run(user, ...start, "--", process.execPath, "-e", page)).out).toContain("200\n")

  const installed = join(user, "node_modules/reefkv")
  expect(existsSync(join(installed, "dist/types/reefkv/src/index.d.ts"))).toBe(true)
  expect(readdirSync(join(user, "node_modules"))).not.toContainAnyValues(["effect", "drizzle-orm"])
  expect(readdirSync(installed).filter((one) => /^(node_modules|dist-)/.test(one))).toEqual([])
  const pages = new Bun.Glob("docs/{guide,reference}/*.md").scanSync(installed)
  expect(deadLinks(installed, ["README.md", "llms.txt", "docs/README.md", ...pages])).toEqual([])
  return first.err
}

test.concurrent.skipIf(Bun.which("npm") === null)(
  "npm builds the package while it installs it",
  async () => expect(await installAndUse("npm", `${gitInstalls.npm} --no-audit --no-fund`)).toBe(""),
  installTimeoutMs
)

test.concurrent(
  "with --trust, Bun builds the package while it installs it",
  async () => expect(await installAndUse("trusted", gitInstalls.bun)).toBe(""),
  installTimeoutMs
)

huntTest.concurrent(
  "Bun runs no script of a dependency, so the first import builds the package and says so",
  async () =>
    expect(await installAndUse("bun", gitInstalls.bun.replace(" --trust", ""))).toContain("building the package, once"),
  installTimeoutMs
)
