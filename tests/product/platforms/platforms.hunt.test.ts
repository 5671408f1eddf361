/** The installed package with Node for Windows under wine, and with Node for arm64 under qemu. The package is built on Linux. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import zod from "zod/package.json"
import { run, writeTarball } from "../installable.ts"
import { startEmulators, whyNoEmulators } from "./Emulators.ts"

const timeoutMs = 1_200_000
const whyNot = whyNoEmulators()
const readme = readFileSync(join(import.meta.dir, "../../../README.md"), "utf8")
const example = /^```ts\n(.*?)^```$/ms.exec(readme)[1]
const printed = Array.from(example.matchAll(/^\/\/ → (.*)$/gm), ([, line]) => `${line}\n`).join("")

describe.skipIf(whyNot !== undefined)(`other platforms${whyNot === undefined ? "" : ` (${whyNot})`}`, () => {
  let root: string
  let user: string
  let on: Awaited<ReturnType<typeof startEmulators>>
  const it = (name, body) => test(name, body, timeoutMs)

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "reefkv-platforms-"))
    user = join(root, "a user's project")
    cpSync(join(import.meta.dir, "../runtimes"), user, { recursive: true })
    cpSync(join(import.meta.dir, "tested.mjs"), join(user, "tested.mjs"))
    cpSync(join(import.meta.dir, "three.mjs"), join(user, "three.mjs"))
    rmSync(join(user, "bun.lock"))
    const dependencies = { reefkv: `file:${writeTarball(root)}`, zod: zod.version }
    const manifest = { name: "user", type: "module", scripts: { test: "node tested.mjs" }, dependencies }
    writeFileSync(join(user, "package.json"), JSON.stringify(manifest))
    writeFileSync(join(user, "readme.ts"), example)
    run([process.execPath, "install"], user)
    on = await startEmulators(root, user)
  }, timeoutMs)
  afterAll(async () => {
    await on?.stop()
    rmSync(root, { recursive: true, force: true })
  }, timeoutMs)

  for (const [platform, name] of [
    ["windows", "win32 x64"],
    ["arm", "linux arm64"]
  ]) {
    it(`${name}: the README's example`, async () => {
      expect(await on[platform]("-p", "process.platform + ' ' + process.arch").ended()).toBe(`${name}\n`)
      expect(await on[platform]("readme.ts").ended()).toBe(printed)
      rmSync(join(user, "app.db"), { recursive: true })
    })
  }

  it("Windows: the writes of a killed program stay", async () => {
    expect(await on.windows("program.mjs", "create", "data\\killed").ended()).toBe("created\n")
    const writer = on.windows("program.mjs", "write", "data\\killed")
    const failed = writer.ended().catch((error) => error)
    while (writer.output() === "") expect(await Promise.race([failed, Bun.sleep(100)])).toBeUndefined()
    await writer.kill()
    const read = await on.windows("program.mjs", "read", "data/killed").ended()
    expect(read).toBe("100 { owner: 'second', cents: 99n } 2n raw\n")
  })

  it("Windows: a second process shares a directory", async () => {
    const program = `
      import { execFile } from "node:child_process"
      import { promisify } from "node:util"
      import { open } from "reefkv"
      const db = await open("counter.db")
      const { stdout } = await promisify(execFile)(process.execPath, ["counter.mjs"])
      console.log(stdout.trim(), await db.add(["starts"], 1n))
      await db.close()`
    writeFileSync(join(user, "owner.mjs"), program)
    expect(await on.windows("owner.mjs").ended()).toBe("start 1 2n\n")
  })

  it("Windows: a continuous backup to a folder restores a database and a node", async () => {
    for (const [i, host] of [[], [], ["127.0.0.1:7001"]].entries()) {
      const output = await on.windows("backup.mjs", `C:\\data\\restored-${i}`, "C:\\archive", ...host).ended()
      expect(output).toBe(`${i + 1} true\n`)
    }
  })

  it("Windows: three nodes go on without one, and serve the dashboard", async () => {
    expect(await on.windows("three.mjs").ended()).toBe("1n 2n 200\n")
  })

  const start = (...command) => on.windows("node_modules/reefkv/reefkv.js", "start", "--port", "0", "--", ...command)

  it("Windows: `reefkv start -- npm test` passes its arguments on, and returns the exit code", async () => {
    const args = ["two words", "a&b", "(x|y)", "C:\\path\\", "né"]
    expect(await start("npm", "test", "--silent", "--", ...args).ended(7)).toContain(`1n ${JSON.stringify(args)}\n`)
  })
})
