/**
 * Finds the statements of the bundled chunks that the code of an embedded store can reach. Bun cuts chunks between files, and puts a
 * file into a chunk with all that any entry uses of it. So the store's chunks also contain the scheduler of a cluster, and every codec.
 *
 * The search assumes that a declaration has no effect but its value. Any other statement of a loaded chunk is always needed.
 */
import type { Statement, TopLevel } from "./topLevel.ts"

export interface Chunk extends TopLevel {
  /** As other chunks import it: `./name.js`. */
  readonly path: string
  readonly code: string
}

export type Chunks = ReadonlyMap<string, Chunk>

/** The statement that declares a name, and the name that it has there. */
export interface Origin {
  readonly chunk: Chunk
  readonly statement: Statement
  readonly local: string
}

export const statementCode = ({ code }: Chunk, { end, start }: Statement): string => code.slice(start, end)

/** The chunks `paths`, and all that they load without `import()`. */
export const withDependencies = (chunks: Chunks, paths: Iterable<string>): ReadonlySet<Chunk> => {
  const found = new Set([...paths].flatMap((path) => chunks.get(path) ?? []))
  for (const { dependencies } of found) {
    for (const chunk of dependencies.flatMap((path) => chunks.get(path) ?? [])) found.add(chunk)
  }
  return found
}

/** Returns undefined for a global name, and for an import from outside the chunks. */
export const originOf = (chunks: Chunks, chunk: Chunk, local: string): Origin | undefined => {
  const statement = chunk.declarations.get(local)
  if (statement !== undefined) return { chunk, statement, local }
  const imported = chunk.imports.get(local)
  const from = imported && chunks.get(imported.from)
  if (imported === undefined || from === undefined) return undefined
  const exported = from.exports.get(imported.name)
  if (exported === undefined) throw new Error(`${from.path} has no export ${imported.name} for ${chunk.path}`)
  return originOf(chunks, from, exported)
}

/** A codec as `@reefkv/wire` generates it. */
const codecDeclaration =
  /^var [\w$]+ = \{\s+name: "[\w.]+",\s+create: [\w$]+,\s+encode: ([\w$]+),\s+decode: ([\w$]+)\s+\};$/

/** The names of the two functions that a codec needs only for bytes. Undefined if the statement is no codec. */
export const byteFunctionsOf = (text: string): readonly [encode: string, decode: string] | undefined => {
  const [, encode, decode] = codecDeclaration.exec(text) ?? []
  return encode === undefined || decode === undefined ? undefined : [encode, decode]
}

/** Another name for a value. Its users decide whether a codec needs bytes. */
const aliasDeclaration = /^var [\w$]+ = ([\w$]+);$/

/** An embedded store passes its requests as objects. So a codec that only creates them, or stands in a method, needs no bytes. */
const needsBytes = (text: string, codec: string): boolean => {
  const isMethod = /^var [\w$]+ = \{\s+name: "\w+",\s+path: "[\w./]+",\s+request: /.test(text)
  if (isMethod || aliasDeclaration.test(text)) return false
  return new RegExp(`(?<![\\w$])${codec.replaceAll("$", "\\$")}(?![\\w$]|\\.create\\()`).test(text)
}

export interface Needed {
  readonly statements: ReadonlySet<Statement>
  /** The needed codecs whose `encode` and `decode` are not needed. */
  readonly withoutBytes: ReadonlySet<Statement>
}

/** All exports of the `roots` are needed. */
export const neededAtStart = (chunks: Chunks, roots: ReadonlyArray<Chunk>): Needed => {
  const statements = new Set<Statement>()
  const withoutBytes = new Set<Statement>()
  const due: Array<readonly [Chunk, Statement]> = []
  const need = (chunk: Chunk, statement: Statement, hasBytes: boolean): void => {
    const gainsBytes = hasBytes && withoutBytes.delete(statement)
    if (statements.has(statement) && !gainsBytes) return
    if (!hasBytes) withoutBytes.add(statement)
    statements.add(statement)
    due.push([chunk, statement])
  }
  const use = (chunk: Chunk, local: string, hasBytes: () => boolean): void => {
    const origin = originOf(chunks, chunk, local)
    if (origin === undefined) return
    const text = statementCode(origin.chunk, origin.statement)
    const aliased = aliasDeclaration.exec(text)?.[1]
    if (aliased !== undefined) use(origin.chunk, aliased, hasBytes)
    need(origin.chunk, origin.statement, byteFunctionsOf(text) === undefined || hasBytes())
  }

  /** The statements that change a variable or fill a namespace. They must stay in the module of its declaration. */
  const changers = new Map<Statement, Array<Statement>>()
  for (const chunk of withDependencies(
    chunks,
    roots.map(({ path }) => path)
  )) {
    for (const statement of chunk.statements) {
      const namespace = /^__export\(([\w$]+),/.exec(statementCode(chunk, statement))?.[1]
      if (statement.declares.length === 0 && namespace === undefined) need(chunk, statement, true)
      for (const name of namespace === undefined ? statement.assigns : [namespace]) {
        const changed = chunk.declarations.get(name)
        if (changed !== undefined) changers.set(changed, [...(changers.get(changed) ?? []), statement])
      }
    }
  }
  for (const root of roots) for (const local of root.exports.values()) use(root, local, () => true)
  for (const [chunk, statement] of due) {
    const text = statementCode(chunk, statement)
    const leftOut: ReadonlyArray<string> = (withoutBytes.has(statement) && byteFunctionsOf(text)) || []
    for (const local of statement.uses) {
      if (!leftOut.includes(local) && !statement.declares.includes(local))
        use(chunk, local, () => needsBytes(text, local))
    }
    for (const changer of changers.get(statement) ?? []) need(chunk, changer, true)
  }
  return { statements, withoutBytes }
}
