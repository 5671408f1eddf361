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

const importOfChunk = /(from\s*|import\s*\(?\s*)"\.\/([\w-]+)\.js"/g

const dynamicImport = /import\s*\(\s*"\.\/([\w-]+)\.js"/g
/** As bundle.ts writes them. */
const namedImport = /^import \{([^}]*)\} from "\.\/([\w-]+)\.js";$/gm
const namedExport = /^export \{([^}]*)\};$/gm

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

/** Calls `rename` for each `left` or `left as right` of a list of imports or exports. */
const renamed = (list: string, rename: (left: string, right: string) => string): string =>
  list.replace(/([\w$]+)(?:\s+as\s+([\w$]+))?/g, (_, left: string, right = left) => rename(left, right))

/**
 * In CommonJS each use of an import repeats its exported name, so the names that only our own chunks see become short. Entries,
 * chunks that are imported later and files without a list of exports keep theirs.
 */
const withShortLinks = (modules: ReadonlyMap<string, string>, entries: ReadonlyArray<string>): Map<string, string> => {
  const kept = new Set(entries)
  for (const [name, source] of modules) {
    if (source.search(namedExport) < 0) kept.add(name)
    for (const [, chunk = ""] of source.matchAll(dynamicImport)) kept.add(chunk)
  }
  const shortNames = new Map<string, Map<string, string>>()
  const short = (chunk: string, name: string): string => {
    if (kept.has(chunk)) return name
    const names = shortNames.get(chunk) ?? new Map<string, string>()
    shortNames.set(chunk, names)
    names.set(name, names.get(name) ?? `$${names.size.toString(36)}`)
    return names.get(name) as string
  }
  const linked = new Map<string, string>()
  for (const [name, source] of modules) {
    const importing = (_: string, list: string, chunk: string) =>
      `import {${renamed(list, (exported, local) => `${short(chunk, exported)} as ${local}`)}} from "./${chunk}.js";`
    const exporting = (_: string, list: string) =>
      `export {${renamed(list, (local, exported) => `${local} as ${short(name, exported)}`)}};`
    linked.set(name, source.replace(namedImport, importing).replace(namedExport, exporting))
  }
  return linked
}

/**
 * esbuild calls an import as `(0,chunk.name)(…)` to hide `this`, which no function of our chunks expects. Only after an operator
 * can those brackets not be the arguments of another call.
 */
const indirectCall = /(?<=[=,(;{:?*&|!>[+])\(0,([\w$]+\.\$\w+)\)(?=\()/g

/** `entries`: names of modules in the directory, without their ending. Copies them and all that they import. */
export const writeCommonJs = async (directory: string, entries: ReadonlyArray<string>): Promise<void> => {
  for (const [name, source] of withShortLinks(readModules(directory, entries), entries)) {
    const linked = source.replace(importOfChunk, (_, before: string, chunk: string) => `${before}"./${chunk}.cjs"`)
    const { code } = await transform(linked, {
      format: "cjs",
      target: "node22",
      supported: { "dynamic-import": false },
      define: { "import.meta.url": "undefined" },
      // With their names the copies would be almost half of the package.
      minify: true,
      lineLimit: 160,
      banner,
      logLevel: "error"
    })
    writeFileSync(join(directory, `${name}.cjs`), code.replace(indirectCall, "$1"))
  }
  writeFileSync(join(directory, "globals.cjs"), globals)
}
