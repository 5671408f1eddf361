import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { scripts } from "../package.json"

/** A workspace with a lockfile and a copy of the script, whose package.json pins the given version of Bun. */
const makeClone = async (pinned: string) => {
  const cwd = mkdtempSync(join(tmpdir(), "reefkv-install-"))
  const addPackage = (name: string) => Bun.write(join(cwd, "packages", name, "package.json"), JSON.stringify({ name }))
  const bun = (argument: string) => {
    const { exitCode, stderr, stdout } = Bun.spawnSync([process.execPath, argument], { cwd })
    return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` }
  }
  await Bun.write(join(cwd, "scripts/install.ts"), Bun.file(join(import.meta.dir, "install.ts")))
  const manifest = { workspaces: ["packages/*"], packageManager: `bun@${pinned}` }
  await Bun.write(join(cwd, "package.json"), JSON.stringify(manifest))
  await addPackage("first")
  expect(bun("install").exitCode).toBe(0)
  return {
    addPackage,
    install: () => bun("scripts/install.ts"),
    [Symbol.dispose]: () => rmSync(cwd, { recursive: true })
  }
}

test.each([Bun.version, "1.0.0"])("with Bun %s pinned, an install is silent, or says why it fails", async (pinned) => {
  using clone = await makeClone(pinned)
  expect(clone.install()).toEqual({ exitCode: 0, stdout: "", stderr: "" })
  await clone.addPackage("second")
  const stderr = expect.stringMatching(/lockfile is frozen.*run `bun install`/s)
  expect(clone.install()).toEqual({ exitCode: 1, stdout: "", stderr })
})

test("an older Bun installs if it can, and is otherwise told to upgrade instead of rewriting the lockfile", async () => {
  using clone = await makeClone("99.0.0")
  expect(clone.install()).toEqual({ exitCode: 0, stdout: "", stderr: "" })
  await clone.addPackage("second")
  const { exitCode, stderr } = clone.install()
  expect(exitCode).toBe(1)
  expect(stderr).toMatch(/is older than Bun 99\.0\.0.*`bun upgrade`/s)
  expect(stderr).not.toMatch(/bun install|frozen/)
})

test("no script installs in another way", () => {
  expect(Object.values(scripts).filter((script) => script.includes("bun install"))).toEqual([])
})
