/**
 * Copies of the modules as CommonJS, for jest: it runs a test's dependencies in a realm of its own, and there only CommonJS. Node, Bun,
 * Deno and bundlers use the modules, also for `require`.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { transform } from "esbuild"
import { topLevelOf } from "./topLevel.ts"

/** What every runtime has, and jest with jsdom takes away. */
const globals = `
const util = require("node:util")
exports.TextEncoder = globalThis.TextEncoder ?? util.TextEncoder
exports.TextDecoder = globalThis.TextDecoder ?? util.TextDecoder
`
const banner = 'var {TextEncoder,TextDecoder}=require("./globals.cjs");'

/** As bundle.ts writes them. */
const namedExport = /^export \{([^}]*)\};$/gm
const staticImport = /^import (?:\{([^}]*)\} from )?"\.\/([\w-]+)\.js";$/gm

/** Whether a plain object, made when the module has run, can stand for its exports. `import()` would take that object for `default`. */
const hasFixedExports = (source: string): boolean => {
  const { declarations, exports, statements } = topLevelOf(source)
  const assigned = new Set(statements.flatMap(({ assigns }) => [...assigns]))
  return exports
    .entries()
    .every(([name, local]) => name !== "default" && declarations.has(local) && !assigned.has(local))
}

/** In a cycle, a module would copy the exports of another before they exist. */
const refuseCycles = (modules: ReadonlyMap<string, string>): void => {
  const done = new Set<string>()
  const visit = (name: string, importers: ReadonlyArray<string>): void => {
    const path = [...importers, name]
    if (importers.includes(name)) throw new Error(`modules import each other: ${path.join(" → ")}`)
    if (done.has(name)) return
    for (const [, , chunk = ""] of modules.get(name)?.matchAll(staticImport) ?? []) visit(chunk, path)
    done.add(name)
  }
  for (const name of modules.keys()) visit(name, [])
}

/** Splits the list of an import or an export into the names before and after each `as`. */
const pairsIn = (list: string): ReadonlyArray<readonly [before: string, after: string]> =>
  Array.from(list.matchAll(/([\w$]+)(?:\s+as\s+([\w$]+))?/g), ([, before = "", after = before]) => [before, after])

/** Returns the exports of a chunk that the modules import, or undefined if one of them can use all, as with `import()`. */
const usedExportsOf = (chunk: string, modules: ReadonlyMap<string, string>): ReadonlySet<string> | undefined => {
  const used = new Set<string>()
  for (const source of modules.values()) {
    const rest = source.replace(staticImport, (_, list: string | undefined, from: string) => {
      if (from === chunk) for (const [name] of pairsIn(list ?? "")) used.add(name)
      return ""
    })
    if (rest.includes(`"./${chunk}.js"`)) return undefined
  }
  return used
}

/**
 * esbuild would write a getter for each export, and 400 bytes of helpers. It removes the code of the exports that are left
 * out, which only the command line and the threads import.
 */
const withPlainExports = (source: string, used: ReadonlySet<string> | undefined): string =>
  source.replace(namedExport, (_, list: string) => {
    const kept = pairsIn(list).filter(([, name]) => used?.has(name) ?? true)
    return `module.exports = {${kept.map(([local, name]) => `${name}: ${local}`).join(", ")}};`
  })

/** Copies the imports from the `fixed` chunks into variables. esbuild would write `(0,chunk.name)` at each call. */
const withPlainImports = (source: string, fixed: ReadonlySet<string>): string => {
  const requires: Array<string> = []
  const rest = source.replace(staticImport, (all, list: string | undefined, chunk: string) => {
    if (!fixed.has(chunk)) return all
    const names = list === undefined ? "" : `var {${list.replace(/\s+as\s+/g, ": ")}} = `
    requires.push(`${names}require("./${chunk}.cjs");\n`)
    return ""
  })
  return requires.join("") + rest
}

const importOfChunk = /(from\s*|import\s*\(?\s*)"\.\/([\w-]+)\.js"/g

/** The sources of the entries and of all that they import, by their names. */
const readModules = (directory: string, entries: ReadonlyArray<string>): ReadonlyMap<string, string> => {
  const modules = new Map(entries.map((name) => [name, ""]))
  for (const name of modules.keys()) {
    // A long string is continued on the next line.
    const source = readFileSync(join(directory, `${name}.js`), "utf8").replace(
      /"\.?\/?[\w/.-]*\\\n[\w/.-]*"/g,
      (text) => text.replace("\\\n", "")
    )
    modules.set(name, source)
    for (const [, , chunk = ""] of source.matchAll(importOfChunk)) if (!modules.has(chunk)) modules.set(chunk, "")
  }
  return modules
}

/** `entries`: names of modules in the directory, without their ending. Copies them and all that they import. */
export const writeCommonJs = async (directory: string, entries: ReadonlyArray<string>): Promise<void> => {
  const modules = readModules(directory, entries)
  refuseCycles(modules)
  const chunks = [...modules].filter(([name]) => name !== "runtime" && !entries.includes(name))
  const fixed = new Set(chunks.filter(([, source]) => hasFixedExports(source)).map(([name]) => name))
  for (const [name, source] of modules) {
    const exporting = fixed.has(name) ? withPlainExports(source, usedExportsOf(name, modules)) : source
    const plain = withPlainImports(exporting, fixed)
    const linked = plain.replace(importOfChunk, (_, before: string, chunk: string) => `${before}"./${chunk}.cjs"`)
    const { code } = await transform(linked, {
      format: "cjs",
      target: "node26",
      supported: { "dynamic-import": false },
      define: { "import.meta.url": "undefined" },
      // With their names the copies would be almost half of the package.
      minify: true,
      treeShaking: true,
      lineLimit: 2_000,
      banner: /Text(En|De)coder/.test(linked) ? banner : "",
      logLevel: "error"
    })
    writeFileSync(join(directory, `${name}.cjs`), code)
  }
  writeFileSync(join(directory, "globals.cjs"), globals)
}
