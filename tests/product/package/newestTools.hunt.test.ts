/**
 * Follows the README word for word in a fresh clone of the last commit, with the newest Bun, Node, npm and libraries.
 * CI pins all of them, so only this file notices when a new version breaks a command.
 */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root, tierOf } from "../../../scripts/tiers.ts"
import { run } from "../installable.ts"
import { gitInstalls, readmeCommands, runExample } from "../readmeCommands.ts"
import { Newcomer, type Terminal } from "./Newcomer.ts"

const timeoutMs = 1_800_000
const home = mkdtempSync(join(tmpdir(), "reefkv-newest-"))
const clone = join(home, "reefkv")
const readme = readFileSync(join(root, "README.md"), "utf8")
const firstBlock = (language: string): string => new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "ms").exec(readme)[1]

let newcomer: Newcomer
let inClone: Terminal
beforeAll(async () => {
  newcomer = new Newcomer(home)
  run(["git", "clone", "--quiet", root, clone], home)
  inClone = newcomer.terminal(clone, { hasBun: true })
  console.log(await inClone.run('for tool in bun node npm; do echo "$tool $($tool --version)"; done'))
}, timeoutMs)
afterAll(() => rmSync(home, { recursive: true, force: true }), timeoutMs)

/** `.ci/run` installs the pinned tools. */
const remaining = new Set([...readmeCommands].filter((command) => command !== ".ci/run"))

/** Takes the matching commands out of `remaining`, in the README's order. */
const take = (pattern: RegExp): ReadonlyArray<string> => {
  const commands = [...remaining].filter((command) => pattern.test(command))
  if (commands.length === 0) throw new Error(`the README has no command like ${pattern}`)
  for (const command of commands) remaining.delete(command)
  return commands
}

/** The README's commands use the default port, so they would change a cluster that a developer runs on this machine. */
const requireFreePort = (): void => Bun.listen({ hostname: "127.0.0.1", port: 2379, socket: { data() {} } }).stop(true)

const [startPackage] = take(/^npx reefkv start$/)
for (const command of [runExample, ...Object.values(gitInstalls)]) remaining.delete(command)

test.each([
  [gitInstalls.npm, "npm install zod", "npm ci --allow-git=root"],
  [gitInstalls.bun, "bun add zod", "bun install --frozen-lockfile"]
])(
  "in a project: %s",
  async (install, addZod, installAgain) => {
    const project = join(home, `with-${install.split(" ")[0]}`)
    mkdirSync(project)
    writeFileSync(join(project, "package.json"), "{}")
    writeFileSync(join(project, "app.mts"), firstBlock("ts"))
    const terminal = newcomer.terminal(project, { hasBun: install === gitInstalls.bun })
    await terminal.run(install.replace("/path/to/reefkv", clone))
    await terminal.run(addZod)
    expect(await terminal.run(runExample)).toBe("1 tea\n")
    await terminal.run(`rm -r node_modules && ${installAgain}`)
    expect(await terminal.run(runExample)).toBe("1 tea\n")
    requireFreePort()
    await using _ = await terminal.serve(startPackage, /127\.0\.0\.1:2379/)
  },
  timeoutMs
)

const [npx] = take(/^npx .*\bbun@/)
test(
  `without Bun: ${npx}`,
  async () => {
    expect(await newcomer.terminal(clone, { hasBun: false }).run(`${npx} run ctl --help`)).toContain("regions")
  },
  timeoutMs
)

const onOneStore = take(/^bun run ctl (split|regions)\b/)
const onPlayground = take(/^bun run ctl /)
for (const command of take(/^bun start\b/)) {
  test(
    `in the clone: ${command}`,
    async () => {
      const file = /--config (\S+)/.exec(command)?.[1]
      if (file !== undefined && !existsSync(join(clone, file))) writeFileSync(join(clone, file), firstBlock("toml"))
      requireFreePort()
      await using _ = await inClone.serve(command, /The cluster is up\./)
      for (const ctl of onPlayground) await inClone.run(ctl)
      expect((await fetch("http://127.0.0.1:2379/dashboard/")).status).toBe(200)
    },
    timeoutMs
  )
}

const [scheduler] = take(/^bun run scheduler\b/)
const [store] = take(/^bun run store\b/)
test(
  `in the clone: ${[scheduler, store, ...onOneStore].join("; ")}`,
  async () => {
    requireFreePort()
    await using _scheduler = await inClone.serve(scheduler, /listening on/)
    await using _store = await inClone.serve(store, /listening on/)
    for (const ctl of onOneStore) expect(await inClone.run(ctl)).toContain("+∞")
  },
  timeoutMs
)

test.each([...take(/^bun run (shop|chat|conduit|jobs)$/)])(
  "in the clone: %s",
  async (command) => {
    await using _ = await inClone.serve(command, /http:\/\/localhost:\d+|Ada has paid/)
  },
  timeoutMs
)

// Each other command must end by itself with the exit code 0, so a new command of the README is run too.
test.each([...remaining])("in the clone, to its end: %s", (command) => inClone.run(command), timeoutMs)

/** The libraries that a program brings in its own version. */
const peers = "arktype|better-auth|drizzle-orm|keyv|unstorage|valibot|zod"

// This test is the last one, because it changes the clone.
test(
  "the quick tests that import a peer library pass with its newest version",
  async () => {
    for (const file of run(["git", "ls-files", "*package.json"], clone).trim().split("\n")) {
      const pinned = readFileSync(join(clone, file), "utf8")
      writeFileSync(join(clone, file), pinned.replaceAll(new RegExp(`("(?:${peers})": )"\\d[^"]*"`, "g"), '$1"latest"'))
    }
    await inClone.run("bun install")
    console.log(await inClone.run(`ls node_modules/.bun | grep -E '^(${peers})@'`))
    const importers = run(["git", "grep", "-lE", `from "(${peers})["/]`, "--", "*.test.ts"], clone)
    const files = importers.split("\n").filter((file) => file !== "" && tierOf(file) === "quick")
    expect(files).not.toBeEmpty()
    await inClone.run(`bun run test ${files.map((file) => `./${file}`).join(" ")}`)
  },
  timeoutMs
)
