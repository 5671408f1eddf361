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

/** `entries`: names of modules in the directory, without their ending. Copies them and all that they import. */
export const writeCommonJs = async (directory: string, entries: ReadonlyArray<string>): Promise<void> => {
  const names = new Set(entries)
  for (const name of names) {
    // A long string is continued on the next line.
    const source = readFileSync(join(directory, `${name}.js`), "utf8").replace(
      /"\.?\/?[\w/.-]*\\\n[\w/.-]*"/g,
      (text) => text.replace("\\\n", "")
    )
    const linked = source.replace(importOfChunk, (_, before: string, chunk: string) => {
      names.add(chunk)
      return `${before}"./${chunk}.cjs"`
    })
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
    writeFileSync(join(directory, `${name}.cjs`), code)
  }
  writeFileSync(join(directory, "globals.cjs"), globals)
}
