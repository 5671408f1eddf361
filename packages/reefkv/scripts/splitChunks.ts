/**
 * Splits each chunk that an embedded store loads into what it needs (neededAtStart.ts) and the rest:
 *
 *    chunk.js ─▶ chunk.js        the needed statements
 *                chunk-rest.js   the others, which nodes, the command line, `connect` and guests import
 *
 * All imports stay static, so bundlers follow them, and no call has to wait for a module that it did not wait for before.
 * A codec can be needed without its `encode` or `decode`. Then the rest adds the method, and every module outside the start imports it.
 * Statements keep their order and their lines, so both parts use the chunk's source map.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Chunk, type Chunks, neededAtStart, originOf, statementCode, withDependencies } from "./neededAtStart.ts"
import { lettersOf } from "./shortImports.ts"
import { type Import, type Statement, topLevelOf } from "./topLevel.ts"

/** A module that is written. */
interface Part {
  readonly chunk: Chunk
  readonly path: string
  readonly statements: Map<Statement, string>
  /** The names of the chunk's top level that it uses. */
  readonly uses: Set<string>
  /** The modules that it loads, also if it uses none of their names. */
  readonly dependencies: Set<string>
  readonly exports: Map<string, string>
  readonly lastLines: Array<string>
}

export interface StartModules {
  /** Entries that a program with an embedded store imports or runs. */
  readonly entries: ReadonlyArray<string>
  /** For each module that `open` loads with `import()`, the name of one export. Bun chooses the names of these files. */
  readonly importedByOpen: ReadonlyArray<string>
}

const rootsOf = (chunks: Chunks, { entries, importedByOpen }: StartModules): ReadonlyArray<Chunk> => {
  const all = [...chunks.values()]
  const imported = new Set(
    all.flatMap(({ code }) => Array.from(code.matchAll(/import\("(.*?)"\)/g), ([, path]) => path))
  )
  const lazy = importedByOpen.map((name) => {
    const chunk = all.find(({ exports, path }) => imported.has(path) && exports.has(name))
    if (chunk === undefined) throw new Error(`no module that is loaded with import() exports ${name}`)
    return chunk.path
  })
  const paths = [...entries.map((name) => `./${name}`), ...lazy]
  // The caller of `import()` can use any export.
  return [...withDependencies(chunks, paths)].filter(({ path }) => paths.includes(path) || imported.has(path))
}

const partOf = (chunk: Chunk, path: string, dependencies: ReadonlyArray<string>): Part => ({
  chunk,
  path,
  statements: new Map(),
  uses: new Set(),
  dependencies: new Set(dependencies),
  exports: new Map(),
  lastLines: []
})

const restPathOf = ({ path }: Chunk): string => path.replace(/\.js$/, "-rest.js")

/** Bun lists also the chunks that a chunk loads through others, and Node resolves each of these imports again. */
const directDependencies = (chunks: Chunks, { dependencies }: Chunk): ReadonlyArray<string> => {
  const loads = (from: string, to: string) => [...withDependencies(chunks, [from])].some(({ path }) => path === to)
  return dependencies.filter((path) => !dependencies.some((other) => loads(other, path) && !loads(path, other)))
}

const divide = (chunks: Chunks, roots: ReadonlyArray<Chunk>, loaded: ReadonlySet<Chunk>): ReadonlyArray<Part> => {
  const needed = neededAtStart(chunks, roots)
  const withCodecs = [...loaded].filter(({ statements }) => statements.some((one) => needed.leftOut.get(one)?.size))
  if (withCodecs.length === 0) throw new Error("no codec was recognized: neededAtStart.ts describes their form")
  return [...chunks.values()].flatMap((chunk) => {
    const main = partOf(chunk, chunk.path, directDependencies(chunks, chunk))
    const rest = loaded.has(chunk) ? partOf(chunk, restPathOf(chunk), [chunk.path]) : main
    const reached = withDependencies(chunks, [chunk.path])
    for (const other of withCodecs) if (other !== chunk && reached.has(other)) rest.dependencies.add(restPathOf(other))
    if (roots.includes(chunk) || !loaded.has(chunk)) {
      for (const [name, local] of chunk.exports) {
        main.exports.set(name, local)
        main.uses.add(local)
      }
    }
    for (const statement of chunk.statements) {
      const part = needed.statements.has(statement) ? main : rest
      const late = [...(needed.leftOut.get(statement) ?? [])]
      let text = statementCode(chunk, statement)
      for (const [method, name] of late) {
        text = text.replace(new RegExp(`,\\s+${method}: [\\w$]+`), "")
        for (const codec of statement.declares) {
          rest.uses.add(codec)
          rest.lastLines.push(`${codec}.${method} = ${name};`)
        }
      }
      part.statements.set(statement, text)
      for (const name of statement.uses) (late.some(([, one]) => one === name) ? rest : part).uses.add(name)
    }
    return rest === main || rest.uses.size === 0 ? [main] : [main, rest]
  })
}

/** Single letters are left to esbuild for local variables. The other names have a meaning in JavaScript. */
const unfitName = /^(.|as|do|if|in|for|let|new|try|var|NaN)$/

/**
 * Returns the imports of each part by their local names, and adds the exports that these need. An added export gets a
 * short name that is unique in the package, so that shortImports.ts can use it as the local name too. There are too few
 * names of two letters for all exports, so the parts whose paths are in `first` are linked first.
 */
const link = (
  chunks: Chunks,
  parts: ReadonlyArray<Part>,
  first: ReadonlySet<string>
): ReadonlyMap<Part, ReadonlyMap<string, Import>> => {
  let next = 0
  const exportOf = ({ exports }: Part, local: string): string => {
    for (const [name, exported] of exports) if (exported === local) return name
    while (unfitName.test(lettersOf(next)) || exports.has(lettersOf(next))) next++
    const name = lettersOf(next++)
    exports.set(name, local)
    return name
  }
  const owners = new Map(parts.flatMap((part) => [...part.statements.keys()].map((one) => [one, part] as const)))
  const importOf = (part: Part, local: string): Import | undefined => {
    const origin = originOf(chunks, part.chunk, local)
    const owner = origin && owners.get(origin.statement)
    if (origin === undefined || owner === undefined) return part.chunk.imports.get(local)
    if (owner === part) return undefined
    return { from: owner.path, name: exportOf(owner, origin.local) }
  }
  const importsOf = (part: Part) =>
    [...part.uses].flatMap((local) => {
      const imported = importOf(part, local)
      return imported === undefined ? [] : [[local, imported] as const]
    })
  const ordered = parts.toSorted((a, b) => Number(first.has(b.path)) - Number(first.has(a.path)))
  return new Map(ordered.map((part) => [part, new Map(importsOf(part))]))
}

/** One line for each, in the forms that forBundlers.ts reads. */
const importLines = ({ dependencies }: Part, imports: ReadonlyMap<string, Import>): ReadonlyArray<string> => {
  const byModule = Map.groupBy(imports, ([, { from }]) => from)
  return [...new Set([...dependencies, ...byModule.keys()])].flatMap((from) => {
    const all = byModule.get(from) ?? []
    if (all.length === 0) return from.startsWith("./") ? [`import "${from}";`] : []
    const named = all.flatMap(([local, { name }]) => (name === "*" || name === "default" ? [] : `${name} as ${local}`))
    const whole = all.flatMap(([local, { name }]) => (name === "*" ? `* as ${local}` : name === "default" ? local : []))
    const clauses = named.length === 0 ? whole : [...whole, `{ ${named.join(", ")} }`]
    return clauses.map((clause) => `import ${clause} from "${from}";`)
  })
}

const write = (directory: string, part: Part, imports: ReadonlyMap<string, Import>, map: string): void => {
  const { code } = part.chunk
  const head = [...(/^#!.*/.exec(code) ?? []), ...importLines(part, imports)]
  let body = ""
  let from = 0
  for (const [{ end, start }, text] of part.statements) {
    body += code.slice(from, start).replace(/[^\n]+/g, "") + text
    from = end
  }
  const exports = Array.from(part.exports, ([name, local]) => `${local} as ${name}`)
  const lines = [...head, body, ...part.lastLines, `export { ${exports.join(", ")} };\n`]
  writeFileSync(join(directory, part.path), lines.join("\n"))
  const moved: { mappings: string } = JSON.parse(map)
  moved.mappings = ";".repeat(head.length) + moved.mappings
  writeFileSync(join(directory, `${part.path}.map`), JSON.stringify(moved))
}

/** Rewrites the modules in the directory, and their source maps. */
export const splitChunks = (directory: string, start: StartModules): void => {
  const chunks = new Map<string, Chunk>()
  const maps = new Map<string, string>()
  for (const name of [...new Bun.Glob("*.js").scanSync(directory)].sort()) {
    const [path, code] = [`./${name}`, readFileSync(join(directory, name), "utf8")]
    chunks.set(path, { path, code, ...topLevelOf(code) })
    // The package's maps have no sources, and each later step would read and write them again.
    const map: object = JSON.parse(readFileSync(join(directory, `${name}.map`), "utf8"))
    maps.set(path, JSON.stringify({ ...map, sourcesContent: undefined }))
  }
  const roots = rootsOf(chunks, start)
  const loaded = withDependencies(
    chunks,
    roots.map(({ path }) => path)
  )
  const pathsAtStart = new Set(Array.from(loaded, ({ path }) => path))
  for (const [part, imports] of link(chunks, divide(chunks, roots, loaded), pathsAtStart)) {
    write(directory, part, imports, maps.get(part.chunk.path)!)
  }
}
