/** Shortens the exported names that only our own chunks see. Each import repeats them, and in CommonJS each use. */
import { readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

const dynamicImport = /import\s*\(\s*"\.\/([\w-]+)\.js"/g
/** As bundle.ts writes them. */
const namedImport = /^import \{([^}]*)\} from "\.\/([\w-]+)\.js";$/gm
export const namedExport = /^export \{([^}]*)\};$/gm

/** Calls `rename` for each `left` or `left as right` of a list of imports or exports. */
export const renamed = (list: string, rename: (left: string, right: string) => string): string =>
  list.trim().replace(/([\w$]+)(?:\s+as\s+([\w$]+))?/g, (_, left: string, right = left) => rename(left, right))

/**
 * Entries, chunks that are imported later and files without a list of exports keep theirs.
 */
export const withShortLinks = (
  modules: ReadonlyMap<string, string>,
  entries: ReadonlyArray<string>
): Map<string, string> => {
  const kept = new Set(entries)
  for (const [name, source] of modules) {
    if (source.search(namedExport) < 0) kept.add(name)
    for (const [, chunk = ""] of source.replaceAll("\\\n", "").matchAll(dynamicImport)) kept.add(chunk)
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

/** The imports and exports are the last lines of a module, so its source map stays right. */
export const shortenLinks = (directory: string): void => {
  const files = [...new Bun.Glob("*.js").scanSync(directory)].sort()
  const modules = new Map(files.map((file) => [basename(file, ".js"), readFileSync(join(directory, file), "utf8")]))
  // The name of a chunk has a hash after a hyphen.
  const entries = [...modules.keys()].filter((name) => !name.includes("-"))
  for (const [name, source] of withShortLinks(modules, entries)) {
    writeFileSync(
      join(directory, `${name}.js`),
      source.replace(namedImport, withoutAliases).replace(namedExport, withoutAliases)
    )
  }
}

const withoutAliases = (list: string): string => list.replace(/(?<![\w$])([\w$]+) as \1(?![\w$])/g, "$1")
