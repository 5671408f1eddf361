/** Divides the code outside of a module's functions by which tests a change of it can affect. */
import { bodyOf, hashOf, type Node, outlineOf } from "./syntax.ts"

export interface TopLevel {
  /**
   * A hash of what affects every importer: exported values, statements with effects, and the declarations that they
   * use.
   */
  readonly onLoad: string
  /** Removing an exported function breaks its importers, but adding one does not. */
  readonly exported: ReadonlyArray<string>
  /**
   * A hash of all top-level code. Imports and private constants affect only a test that calls a function of the module.
   */
  readonly onCall: string
}

const declarationOf = (statement: Node): Node => statement.declaration ?? statement

export const namesOf = (statement: Node): ReadonlyArray<string> => {
  const { declarations, identifier } = declarationOf(statement)
  if (declarations !== undefined) return declarations.flatMap(({ id }) => (id ? [...outlineOf(id).names] : []))
  return identifier ? [String(identifier.value)] : []
}

const isType = (statement: Node): boolean =>
  statement.typeOnly === true || /^Ts(Interface|TypeAlias)Declaration$/.test(declarationOf(statement).type ?? "")

/** Whether a test can use the declaration only by executing a function of it. For a class, that is the constructor. */
const isOnlyCalled = (node: Node): boolean => {
  if (node.type === "FunctionDeclaration") return true
  if (node.declarations !== undefined) return node.declarations.every(({ init }) => init && bodyOf(init) !== undefined)
  if (node.type !== "ClassDeclaration" || node.superClass) return false
  const members = node.body as ReadonlyArray<Node>
  const isStatic = (member: Node): boolean => member.isStatic === true || member.type === "StaticBlock"
  return members.some(({ type }) => type === "Constructor") && !members.some(isStatic)
}

const effects = /^(Call|New|Await|Assignment|Update|TaggedTemplate)Expression$/

const affectsImporters = (statement: Node): boolean => {
  if (statement.type === "ImportDeclaration") return statement.specifiers?.length === 0
  if (isOnlyCalled(declarationOf(statement))) return false
  return statement.type !== "VariableDeclaration" || [...outlineOf(statement).types].some((type) => effects.test(type))
}

export const topLevelOf = (module: ReadonlyArray<Node>): TopLevel => {
  const statements = module.filter((statement) => !isType(statement))
  const declarations = new Map<string, Node>()
  const imports = new Map<string, string>()
  for (const statement of statements) {
    for (const name of namesOf(statement)) declarations.set(name, statement)
    if (statement.type !== "ImportDeclaration") continue
    for (const one of statement.specifiers ?? [])
      imports.set(String(one.local?.value), `${statement.source?.value} ${outlineOf(one).hash}`)
  }
  const loaded = new Set(statements.filter(affectsImporters))
  const parts: Array<string> = []
  // The loop also visits the declarations that it adds.
  for (const statement of loaded) {
    const { hash, names } = outlineOf(statement)
    parts.push(hash)
    for (const name of names) {
      parts.push(imports.get(name) ?? "")
      const declaration = declarations.get(name)
      if (declaration !== undefined) loaded.add(declaration)
    }
  }
  return {
    onLoad: hashOf(parts.join()),
    exported: statements.filter(({ type }) => type === "ExportDeclaration").flatMap(namesOf),
    onCall: hashOf(statements.map((statement) => outlineOf(statement).hash).join())
  }
}
