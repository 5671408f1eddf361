import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { scripts } from "../package.json"

test("an install prints nothing, unless it fails: then it says why", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "reefkv-install-"))
  using _ = { [Symbol.dispose]: () => rmSync(cwd, { recursive: true }) }
  const addPackage = (name: string) => Bun.write(join(cwd, "packages", name, "package.json"), JSON.stringify({ name }))
  const bun = (argument: string) => {
    const { exitCode, stderr, stdout } = Bun.spawnSync([process.execPath, argument], { cwd })
    return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` }
  }
  const script = join(import.meta.dir, "install.ts")
  await Bun.write(join(cwd, "package.json"), JSON.stringify({ workspaces: ["packages/*"] }))
  await addPackage("first")
  expect(bun("install").exitCode).toBe(0)
  expect(bun(script)).toEqual({ exitCode: 0, stdout: "", stderr: "" })
  await addPackage("second")
  expect(bun(script)).toEqual({ exitCode: 1, stdout: "", stderr: expect.stringContaining("lockfile is frozen") })
})

test("no script installs in another way", () => {
  expect(Object.values(scripts).filter((script) => script.includes("bun install"))).toEqual([])
})
