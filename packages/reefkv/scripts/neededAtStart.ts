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

/** The two methods that a codec needs only for bytes. */
const byteMethods = ["encode", "decode"] as const
type ByteMethod = (typeof byteMethods)[number]

/** The name of the function of each byte method. Empty if the statement is no codec. */
const byteFunctionsOf = (text: string): Map<ByteMethod, string> => {
  const [, encode, decode] = codecDeclaration.exec(text) ?? []
  if (encode === undefined || decode === undefined) return new Map()
  return new Map<ByteMethod, string>().set("encode", encode).set("decode", decode)
}

/** Another name for a value. Its users decide whether a codec needs bytes. */
const aliasDeclaration = /^var [\w$]+ = ([\w$]+);$/

/**
 * An embedded store passes its requests as objects. So a codec that only creates them, or stands in a method, needs no bytes.
 * The functions `encode` and `decode` of `@reefkv/wire` call only the method of their name. Any other use needs both methods.
 */
const byteMethodsUsed = (text: string, codec: string): ReadonlyArray<ByteMethod> => {
  const isMethod = /^var [\w$]+ = \{\s+name: "\w+",\s+path: "[\w./]+",\s+request: /.test(text)
  if (isMethod || aliasDeclaration.test(text)) return []
  const call = "(?:(?<![\\w$.])(encode|decode)\\d*\\()?"
  const name = `(?<![\\w$])${codec.replaceAll("$", "\\$")}(?![\\w$]|\\.create\\()`
  const called = Array.from(text.matchAll(new RegExp(call + name, "g")), ([, method]) => method)
  return byteMethods.filter((method) => called.includes(method) || called.includes(undefined))
}

export interface Needed {
  readonly statements: ReadonlySet<Statement>
  /** For each needed statement, the methods of its codec that are not needed, with the names of their functions. */
  readonly leftOut: ReadonlyMap<Statement, ReadonlyMap<ByteMethod, string>>
}

/** All exports of the `roots` are needed. */
export const neededAtStart = (chunks: Chunks, roots: ReadonlyArray<Chunk>): Needed => {
  const leftOut = new Map<Statement, Map<ByteMethod, string>>()
  const due: Array<readonly [Chunk, Statement]> = []
  const need = (chunk: Chunk, statement: Statement, methods = (): ReadonlyArray<ByteMethod> => byteMethods): void => {
    const known = leftOut.get(statement)
    const unused = known ?? byteFunctionsOf(statementCode(chunk, statement))
    leftOut.set(statement, unused)
    const before = unused.size
    if (before > 0) for (const method of methods()) unused.delete(method)
    if (known === undefined || unused.size < before) due.push([chunk, statement])
  }
  const use = (chunk: Chunk, local: string, methods?: () => ReadonlyArray<ByteMethod>): void => {
    const origin = originOf(chunks, chunk, local)
    if (origin === undefined) return
    const aliased = aliasDeclaration.exec(statementCode(origin.chunk, origin.statement))?.[1]
    if (aliased !== undefined) use(origin.chunk, aliased, methods)
    need(origin.chunk, origin.statement, methods)
  }

  /** The statements that change a variable or fill a namespace. They must stay in the module of its declaration. */
  const changers = new Map<Statement, Array<Statement>>()
  for (const chunk of withDependencies(
    chunks,
    roots.map(({ path }) => path)
  )) {
    for (const statement of chunk.statements) {
      const namespace = /^__export\(([\w$]+),/.exec(statementCode(chunk, statement))?.[1]
      if (statement.declares.length === 0 && namespace === undefined) need(chunk, statement)
      for (const name of namespace === undefined ? statement.assigns : [namespace]) {
        const changed = chunk.declarations.get(name)
        if (changed !== undefined) changers.set(changed, [...(changers.get(changed) ?? []), statement])
      }
    }
  }
  for (const root of roots) for (const local of root.exports.values()) use(root, local)
  for (const [chunk, statement] of due) {
    const text = statementCode(chunk, statement)
    const unused = [...(leftOut.get(statement)?.values() ?? [])]
    for (const local of statement.uses) {
      if (!unused.includes(local) && !statement.declares.includes(local))
        use(chunk, local, () => byteMethodsUsed(text, local))
    }
    for (const changer of changers.get(statement) ?? []) need(chunk, changer)
  }
  return { statements: new Set(leftOut.keys()), leftOut }
}
