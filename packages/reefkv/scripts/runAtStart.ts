/**
 * Finds the functions that run until a program has opened a store and written a row, so that Node compiles these early and skips the others:
 *
 *    chunks ─▶ a copy that notes each call ─▶ run it ─▶ the chunks, with the hints of compileHints.ts
 *
 * Which background tasks run before the first write depends on the machine's speed. Two builds of one tree can therefore
 * differ in the hints of the start's chunks, and so in their maps and CommonJS copies. A hint never changes behavior.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { callNotes, compileHints, editCode, editSourceMap } from "./compileHints.ts"

/** Runs in a process of its own. The copies write `globalThis.called`, because a module can have its own `called`. */
const program = `
  globalThis.called = new Set()
  const { collection, open, unchecked } = await import("./index.js")
  const rows = collection("rows", { key: [Number], value: unchecked() })
  for (const directory of [":memory:", "data"]) {
    const db = await open(directory)
    await db.in(rows).put([1], { name: "Ada" })
    await db.in(rows).get(1)
  }
  console.log(JSON.stringify([...called]))
  process.exit()
`

/** Writes the hints into the modules `names` of the directory, and adjusts their source maps. */
export const markFunctionsAtStart = (directory: string, names: ReadonlyArray<string>): void => {
  const modules = names.map((name) => ({ name, code: readFileSync(join(directory, name), "utf8") }))
  const copy = mkdtempSync(join(tmpdir(), "reefkv-start-"))
  try {
    for (const { code, name } of modules) {
      const notes = callNotes(code, (start) => `globalThis.called.add("${name}:${start}")`)
      writeFileSync(join(copy, name), editCode(code, notes))
    }
    for (const name of new Bun.Glob("*.cjs").scanSync(directory)) copyFileSync(join(directory, name), join(copy, name))
    writeFileSync(join(copy, "start.js"), program)
    mkdirSync(join(copy, "node_modules"))
    const sqlite = Bun.resolveSync("better-sqlite3/package.json", resolve(import.meta.dir, "../../engine-sqlite"))
    // On Windows only a junction needs no special rights. Other systems ignore the type.
    symlinkSync(dirname(sqlite), join(copy, "node_modules/better-sqlite3"), "junction")
    const { exitCode, stderr, stdout } = Bun.spawnSync([process.execPath, "start.js"], { cwd: copy })
    if (exitCode !== 0) throw new Error(`the package cannot be started:\n${stderr}`)
    const called = new Set<string>(JSON.parse(stdout.toString()))
    if (called.size === 0) throw new Error("no function was called until the first write: the copies are not what ran")
    const usedNames = new Set(Array.from(called, (place) => place.split(":")[0]))
    for (const { code, name } of modules.filter((module) => usedNames.has(module.name))) {
      const path = join(directory, name)
      const hints = compileHints(code, (start) => called.has(`${name}:${start}`))
      writeFileSync(path, editCode(code, hints))
      writeFileSync(`${path}.map`, editSourceMap(readFileSync(`${path}.map`, "utf8"), code, hints))
    }
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}
