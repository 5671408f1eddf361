/** Bun loads the importers of a mocked module again, so a simulation must leave the module registry alone. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const entry = (name) => JSON.stringify(join(import.meta.dir, "../../../packages/reefkv/src", name))

test("after a simulation, a module that an earlier test file has loaded is still the same module", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-later-"))
  using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
  const files = {
    "app.ts": `import { randomUUID } from "node:crypto"; export const id = randomUUID()`,
    "a.test.ts": `import { id } from "./app.ts"; test("loads", () => { globalThis.firstId = id })`,
    "b.test.ts": `
      import { simulate } from ${entry("testing.ts")}
      test("keeps", async () => {
        // Fixed seed: the result does not depend on it.
        await simulate({ seed: 1, processes: { idle: () => {} }, check: () => {} })
        expect((await import("./app.ts")).id).toBe(globalThis.firstId)
      }, 60_000)`
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const child = Bun.spawn([process.execPath, "test", "./a.test.ts", "./b.test.ts"], { cwd: folder, stderr: "pipe" })
  expect(await child.stderr.text()).toMatch(/ 2 pass\n 0 fail/)
}, 120_000)
