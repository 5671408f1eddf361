/** Node decides from the real environment what a thread preloads, whatever the program has done to `process.env`. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const root = mkdtempSync(join(tmpdir(), "reefkv-thread-"))
afterAll(() => rmSync(root, { recursive: true }))
const source = await Bun.file(join(import.meta.dir, "../../src/disk/startThread.ts")).text()
writeFileSync(join(root, "startThread.mjs"), new Bun.Transpiler({ loader: "ts" }).transformSync(source))
for (const name of ["preload", ".pnp", "thread"])
  writeFileSync(join(root, `${name}.cjs`), `require("node:fs").writeSync(1, "${name} ")`)

test.each([
  "process.env",
  "{ ...process.env }",
  // Only Linux can still read the original `NODE_OPTIONS`.
  ...(process.platform === "linux" ? ["{ MODE: 'test' }", "Object.freeze({})"] : []),
  "new Proxy({ ...process.env }, { set: (env, name, value) => Reflect.set(env, name, String(value)) })"
])("a thread preloads only Plug'n'Play after process.env = %s", (replacement) => {
  const program = `process.env = ${replacement}
    const before = JSON.stringify(process.env)
    ;(await import("./startThread.mjs")).startThread("./thread.cjs", {})
    if (JSON.stringify(process.env) !== before) throw new Error("the environment has changed")`
  writeFileSync(join(root, "main.mjs"), program)
  const env = { ...process.env, NODE_OPTIONS: "--require ./.pnp.cjs --require ./preload.cjs" }
  const { exitCode, stdout } = Bun.spawnSync(["node", "main.mjs"], { cwd: root, env, stderr: "inherit" })
  expect([stdout.toString(), exitCode]).toEqual([".pnp preload .pnp thread ", 0])
})

test("a thread starts while another one is in a native call that waits for the main thread", () => {
  const wait = "touch busy; until [ -e started ]; do sleep 0.01; done"
  const worker = `require("node:child_process").execSync("${wait}", { timeout: 10_000 })`
  const program = `import { existsSync, writeFileSync } from "node:fs"
    import { setTimeout } from "node:timers/promises"
    import { Worker } from "node:worker_threads"
    import { startThread } from "./startThread.mjs"
    new Worker(${JSON.stringify(worker)}, { eval: true })
    while (!existsSync("busy")) await setTimeout(5)
    process.env = {}
    startThread("./thread.cjs", {})
    writeFileSync("started", "")`
  writeFileSync(join(root, "busy.mjs"), program)
  const { exitCode, stdout } = Bun.spawnSync(["node", "busy.mjs"], { cwd: root, stderr: "inherit" })
  expect([stdout.toString(), exitCode]).toEqual(["thread ", 0])
}, 30_000)
