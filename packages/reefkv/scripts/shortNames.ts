/**
 * Shortens the names of a module's top level that no reader of a stack trace needs: those of imports, of constants, and of the functions
 * of libraries and generated codecs. All classes and our own functions keep theirs. esbuild can only shorten all names or none.
 */
import { decode } from "@jridgewell/sourcemap-codec"
import { type AnyNode, type Identifier, parse } from "acorn"
import { isWrittenHere } from "./byLines.ts"
import { childrenOf, type Edit } from "./compileHints.ts"

/** A library can also write a class as a function. */
const className = /^[A-Z]/

/** A use or a declaration of a variable. In `{ a }` and `import { a }` it is also a name that must stay. */
interface Use {
  readonly node: Identifier
  readonly isShorthand: boolean
}

const collectUses = (node: AnyNode, uses: Array<Use>): void => {
  if (node.type === "Identifier") uses.push({ node, isShorthand: false })
  else if (node.type === "ImportSpecifier" || node.type === "ExportSpecifier") {
    if (node.local.type !== "Identifier" || node.local.end - node.local.start === node.end - node.start)
      throw new Error("splitChunks.ts writes each import and export with `as`")
    collectUses(node.local, uses)
  } else if (node.type === "Property" && node.shorthand && node.key.type === "Identifier") {
    uses.push({ node: node.key, isShorthand: true })
    if (node.value.type === "AssignmentPattern") collectUses(node.value.right, uses)
  } else if (node.type !== "MetaProperty") {
    const fixed = "computed" in node && !node.computed ? ("key" in node ? node.key : node.property) : undefined
    for (const child of childrenOf(node)) if (child !== fixed) collectUses(child, uses)
  }
}

const namesToShorten = (statement: AnyNode, isOurs: (node: AnyNode) => boolean): ReadonlyArray<string> => {
  const ofFunction = (id: Identifier) => (isOurs(id) || className.test(id.name) ? [] : [id.name])
  if (statement.type === "ImportDeclaration") return statement.specifiers.map(({ local }) => local.name)
  if (statement.type === "FunctionDeclaration") return statement.id === null ? [] : ofFunction(statement.id)
  if (statement.type !== "VariableDeclaration") return []
  return statement.declarations.flatMap(({ id, init }) => {
    if (id.type !== "Identifier" || init?.type === "ClassExpression") return []
    return !init || init.type.endsWith("FunctionExpression") ? ofFunction(id) : [id.name]
  })
}

const capitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/** No reserved word begins with a capital. */
const nameAt = (rank: number): string =>
  capitals.charAt(rank % capitals.length) + Math.floor(rank / capitals.length).toString(36)

/** Each variable with a name changes, also an inner one that hides the outer one. So no use can get another meaning. */
export const shortNames = (code: string, sourceMap: string): ReadonlyArray<Edit> => {
  const { mappings, sources }: { mappings: string; sources: ReadonlyArray<string> } = JSON.parse(sourceMap)
  const lines = decode(mappings)
  const isOurs = ({ loc }: AnyNode): boolean => {
    const source = sources[lines[(loc?.start.line ?? 0) - 1]?.[0]?.[1] ?? -1]
    return source === undefined || isWrittenHere(source)
  }
  const program = parse(code, { ecmaVersion: "latest", sourceType: "module", locations: true })
  const uses: Array<Use> = []
  collectUses(program, uses)
  const byName = Map.groupBy(uses, ({ node }) => node.name)
  const chosen = new Set(program.body.flatMap((statement) => namesToShorten(statement, isOurs)))
  let count = 0
  const unusedName = (): string => {
    const name = nameAt(count++)
    return byName.has(name) ? unusedName() : name
  }
  return [...byName]
    .filter(([name]) => chosen.has(name))
    .sort(([, a], [, b]) => b.length - a.length)
    .flatMap(([name, all]) => {
      const short = unusedName()
      return all.map(({ isShorthand, node }) => ({
        at: node.start,
        removed: name.length,
        text: isShorthand ? `${name}: ${short}` : short
      }))
    })
}
