/**
 * Finds the functions that run until a program has opened a store and written a row. Node compiles a function when it is first
 * called, which takes three times as long as with its module. It does the latter for functions in parentheses:
 *
 *    chunks ─▶ a copy that notes each call ─▶ run it ─▶ the chunks, with parentheses around the functions that were called
 *
 * Only arrow functions and function expressions can have them. For a stack trace, columns are one too high on these lines.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { type Node, parse } from "acorn"

interface FunctionPlace {
  readonly start: number
  readonly end: number
  readonly body: { readonly start: number; readonly end: number; readonly isBlock: boolean }
}
type Insertion = readonly [at: number, text: string]

const isNode = (value: unknown): value is Node & Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && "type" in value && "start" in value

/** All functions of a module that can be in parentheses. */
const functionsIn = (code: string): ReadonlyArray<FunctionPlace> => {
  const found: Array<FunctionPlace> = []
  const visit = (node: Node & Readonly<Record<string, unknown>>, isMethod: boolean): void => {
    const { body, end, start, type } = node
    if ((type === "ArrowFunctionExpression" || (type === "FunctionExpression" && !isMethod)) && isNode(body)) {
      found.push({ start, end, body: { start: body.start, end: body.end, isBlock: body.type === "BlockStatement" } })
    }
    const hasMethod = type === "MethodDefinition" || node["method"] === true || (node["kind"] ?? "init") !== "init"
    for (const [name, value] of Object.entries(node)) {
      for (const one of Array.isArray(value) ? value : [value])
        if (isNode(one)) visit(one, hasMethod && name === "value")
    }
  }
  const program: unknown = parse(code, { ecmaVersion: "latest", sourceType: "module" })
  if (isNode(program)) visit(program, false)
  return found
}

const insert = (code: string, insertions: ReadonlyArray<Insertion>): string => {
  let changed = ""
  let from = 0
  // Those at the same place keep their order.
  for (const [at, text] of [...insertions].sort(([a], [b]) => a - b)) {
    changed += code.slice(from, at) + text
    from = at
  }
  return changed + code.slice(from)
}

/** Runs in a process of its own. The copies write `globalThis.called`, because a module can have its own `called`. */
const program = `
  globalThis.called = new Set()
  const { collection, open, unchecked } = await import("./index.js")
  const rows = collection("rows", { key: [Number], value: unchecked() })
  for (const directory of [undefined, "data"]) {
    const db = await open(directory)
    await db.in(rows).put([1], { name: "Ada" })
    await db.in(rows).get(1)
  }
  console.log(JSON.stringify([...called]))
  process.exit()
`

/** Writes the parentheses into the modules `names` of the directory. */
export const markFunctionsAtStart = (directory: string, names: ReadonlyArray<string>): void => {
  const modules = names.map((name) => {
    const code = readFileSync(join(directory, name), "utf8")
    return { name, code, functions: functionsIn(code) }
  })
  const copy = mkdtempSync(join(tmpdir(), "reefkv-start-"))
  try {
    for (const { code, functions, name } of modules) {
      const notes = functions.flatMap(({ body, start }): ReadonlyArray<Insertion> => {
        const note = `globalThis.called.add("${name}:${start}")`
        return body.isBlock
          ? [[body.start + 1, `${note};`]]
          : [
              [body.start, `(${note},`],
              [body.end, ")"]
            ]
      })
      writeFileSync(join(copy, name), insert(code, notes))
    }
    for (const name of new Bun.Glob("*.cjs").scanSync(directory)) copyFileSync(join(directory, name), join(copy, name))
    writeFileSync(join(copy, "start.js"), program)
    mkdirSync(join(copy, "node_modules"))
    const sqlite = Bun.resolveSync("better-sqlite3/package.json", resolve(import.meta.dir, "../../engine-sqlite"))
    symlinkSync(dirname(sqlite), join(copy, "node_modules/better-sqlite3"))
    const { exitCode, stderr, stdout } = Bun.spawnSync([process.execPath, "start.js"], { cwd: copy })
    if (exitCode !== 0) throw new Error(`the package cannot be started:\n${stderr}`)
    const called = new Set<string>(JSON.parse(stdout.toString()))
    if (called.size === 0) throw new Error("no function was called until the first write: the copies are not what ran")
    for (const { code, functions, name } of modules) {
      const marks = functions
        .filter(({ start }) => called.has(`${name}:${start}`))
        .flatMap(
          ({ end, start }): ReadonlyArray<Insertion> => [
            [start, "("],
            [end, ")"]
          ]
        )
      writeFileSync(join(directory, name), insert(code, marks))
    }
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}
