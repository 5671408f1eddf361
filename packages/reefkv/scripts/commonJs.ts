/**
 * Copies of the modules as CommonJS, for jest: it runs a test's dependencies in a realm of its own, and there only CommonJS. Node, Bun,
 * Deno and bundlers use the modules, also for `require`.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { transform } from "esbuild"

/** What every runtime has, and jest with jsdom takes away. */
const globals = `
const util = require("node:util")
exports.TextEncoder = globalThis.TextEncoder ?? util.TextEncoder
exports.TextDecoder = globalThis.TextDecoder ?? util.TextDecoder
`
const banner = 'var {TextEncoder,TextDecoder}=require("./globals.cjs");'

const defineExports = `
module.exports = (target, getters) => {
  Object.defineProperty(target, "__esModule", { value: true })
  for (const name in getters) Object.defineProperty(target, name, { get: getters[name], enumerable: true })
}
`

/** As bundle.ts writes it. */
const namedExport = /^export \{([^}]*)\};$/gm

/** Calls `rename` for each `left` or `left as right` of a list of exports. */
const renamed = (list: string, rename: (left: string, right: string) => string): string =>
  list.trim().replace(/([\w$]+)(?:\s+as\s+([\w$]+))?/g, (_, left: string, right = left) => rename(left, right))

/** esbuild would put 400 bytes of helpers for exports into each chunk. */
const withSharedHelper = (source: string): string =>
  source.replace(
    namedExport,
    (_, list: string) =>
      `require("./exports.cjs")(exports, {${renamed(list, (local, exported) => `${exported}: () => ${local}`)}});`
  )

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
  for (const [name, source] of readModules(directory, entries)) {
    const linked = source.replace(importOfChunk, (_, before: string, chunk: string) => `${before}"./${chunk}.cjs"`)
    const { code } = await transform(entries.includes(name) ? linked : withSharedHelper(linked), {
      format: "cjs",
      target: "node26",
      supported: { "dynamic-import": false },
      define: { "import.meta.url": "undefined" },
      // With their names the copies would be almost half of the package.
      minify: true,
      lineLimit: 2_000,
      banner: /Text(En|De)coder/.test(linked) ? banner : "",
      logLevel: "error"
    })
    writeFileSync(join(directory, `${name}.cjs`), code)
  }
  writeFileSync(join(directory, "globals.cjs"), globals)
  writeFileSync(join(directory, "exports.cjs"), defineExports)
}
