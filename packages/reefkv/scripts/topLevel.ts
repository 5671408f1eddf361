/** Reads the top level of a module that Bun has bundled: its imports, its exports, and which names each statement uses. */
import { type AnyNode, type Identifier, type Literal, type Pattern, type Program, parse } from "acorn"

export interface Statement {
  readonly start: number
  readonly end: number
  /** Empty for a statement that runs for its effect. */
  readonly declares: ReadonlyArray<string>
  /** The names of the top level that it reads or assigns. */
  readonly uses: ReadonlySet<string>
  readonly assigns: ReadonlySet<string>
}

export interface Import {
  readonly from: string
  /** The name of the export, `default`, or `*`. */
  readonly name: string
}

export interface TopLevel {
  readonly statements: ReadonlyArray<Statement>
  readonly declarations: ReadonlyMap<string, Statement>
  /** By their local names. */
  readonly imports: ReadonlyMap<string, Import>
  /** All modules that it imports from, in their order. */
  readonly dependencies: ReadonlyArray<string>
  /** The local name of each export. */
  readonly exports: ReadonlyMap<string, string>
}

export const programOf = (code: string): Program => parse(code, { ecmaVersion: "latest", sourceType: "module" })

const isNode = (value: unknown): value is AnyNode =>
  typeof value === "object" && value !== null && "type" in value && "start" in value

/** It allocates nothing, because a build visits millions of nodes. */
export const forChildren = (node: AnyNode, visit: (child: AnyNode, field: string) => void): void => {
  for (const field in node) {
    const value: unknown = node[field as keyof AnyNode]
    if (Array.isArray(value)) {
      for (const one of value) if (isNode(one)) visit(one, field)
    } else if (isNode(value)) visit(value, field)
  }
}

const nameOf = (node: Identifier | Literal): string => (node.type === "Identifier" ? node.name : String(node.value))

const namesIn = (pattern: Pattern | null | undefined): ReadonlyArray<string> => {
  switch (pattern?.type) {
    case "Identifier":
      return [pattern.name]
    case "ObjectPattern":
      return pattern.properties.flatMap((one) => namesIn(one.type === "Property" ? one.value : one))
    case "ArrayPattern":
      return pattern.elements.flatMap(namesIn)
    case "RestElement":
      return namesIn(pattern.argument)
    case "AssignmentPattern":
      return namesIn(pattern.left)
    default:
      return []
  }
}

const declaredBy = (node: AnyNode | null | undefined): ReadonlyArray<string> => {
  if (node?.type === "VariableDeclaration") return node.declarations.flatMap(({ id }) => namesIn(id))
  return node?.type === "FunctionDeclaration" || node?.type === "ClassDeclaration" ? namesIn(node.id) : []
}

/** The names that hide those of the top level inside a node. If one is missed, a statement only seems to use more than it does. */
const hiddenIn = (node: AnyNode): ReadonlyArray<string> => {
  if ("params" in node) return node.params.flatMap(namesIn)
  if (node.type === "BlockStatement") return node.body.flatMap(declaredBy)
  if (node.type === "ForStatement") return declaredBy(node.init)
  if (node.type === "ForOfStatement" || node.type === "ForInStatement") return declaredBy(node.left)
  return node.type === "CatchClause" ? namesIn(node.param) : []
}

const assignedBy = (node: AnyNode): ReadonlyArray<string> => {
  if (node.type === "UpdateExpression") return node.argument.type === "Identifier" ? [node.argument.name] : []
  if (node.type === "AssignmentExpression") return namesIn(node.left)
  const isLoop = node.type === "ForOfStatement" || node.type === "ForInStatement"
  return isLoop && node.left.type !== "VariableDeclaration" ? namesIn(node.left) : []
}

const statementOf = (top: AnyNode): Statement => {
  const uses = new Set<string>()
  const assigns = new Set<string>()
  const scopes: Array<ReadonlyArray<string>> = []
  const isOfTop = (name: string): boolean => !scopes.some((names) => names.includes(name))
  const visit = (node: AnyNode): void => {
    // Half of all nodes are names and literals, which have no children.
    if (node.type === "Literal") return
    if (node.type === "Identifier") {
      if (!uses.has(node.name) && isOfTop(node.name)) uses.add(node.name)
      return
    }
    for (const name of assignedBy(node)) if (isOfTop(name)) assigns.add(name)
    const hidden = hiddenIn(node)
    if (hidden.length > 0) scopes.push(hidden)
    const hasPlainKey = "computed" in node && !node.computed
    forChildren(node, (child, field) => {
      if (!hasPlainKey || (field !== "key" && field !== "property")) visit(child)
    })
    if (hidden.length > 0) scopes.pop()
  }
  visit(top)
  return { start: top.start, end: top.end, declares: declaredBy(top), uses, assigns }
}

export const topLevelOf = (code: string, program = programOf(code)): TopLevel => {
  const statements: Array<Statement> = []
  const imports = new Map<string, Import>()
  const dependencies = new Set<string>()
  const exports = new Map<string, string>()
  for (const node of program.body) {
    if (node.type === "ImportDeclaration") {
      const from = nameOf(node.source)
      dependencies.add(from)
      for (const one of node.specifiers) {
        const whole = one.type === "ImportDefaultSpecifier" ? "default" : "*"
        imports.set(one.local.name, { from, name: one.type === "ImportSpecifier" ? nameOf(one.imported) : whole })
      }
    } else if (node.type === "ExportNamedDeclaration" && !node.declaration && !node.source) {
      for (const { exported, local } of node.specifiers) exports.set(nameOf(exported), nameOf(local))
    } else if (!node.type.startsWith("Export")) {
      statements.push(statementOf(node))
    } else throw new Error(`this form of export is not supported: ${code.slice(node.start, node.start + 80)}`)
  }
  const declarations = new Map(statements.flatMap((one) => one.declares.map((name) => [name, one] as const)))
  return { statements, declarations, imports, dependencies: [...dependencies], exports }
}
