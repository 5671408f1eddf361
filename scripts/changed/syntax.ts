/** The syntax tree of a source file, without its types. All positions are byte offsets. */
import { parseSync } from "@swc/core"

/** A node of SWC's tree. Only the fields that our walks read are named. */
export interface Node {
  readonly type?: string
  readonly span: { readonly start: number; readonly end: number }
  readonly value?: unknown
  readonly operator?: string
  readonly async?: boolean
  readonly isStatic?: boolean
  readonly typeOnly?: boolean
  readonly alternate?: Node | null
  readonly argument?: Node
  readonly arguments?: ReadonlyArray<Node>
  readonly body?: Node | ReadonlyArray<Node> | null
  readonly callee?: Node
  readonly consequent?: Node | ReadonlyArray<Node>
  readonly declaration?: Node
  readonly declarations?: ReadonlyArray<Node>
  readonly expression?: Node
  readonly function?: Node
  readonly id?: Node
  readonly identifier?: Node
  readonly init?: Node | null
  readonly key?: Node
  readonly left?: Node
  readonly local?: Node
  readonly object?: Node
  readonly property?: Node
  readonly right?: Node
  readonly source?: Node
  readonly specifiers?: ReadonlyArray<Node>
  readonly stmts?: ReadonlyArray<Node>
  readonly superClass?: Node | null
  readonly test?: Node
}

export const parse = (text: string): ReadonlyArray<Node> =>
  parseSync(text, { syntax: "typescript", target: "esnext" }).body as unknown as ReadonlyArray<Node>

export const startOf = (node: Node): number => node.span.start - 1
export const endOf = (node: Node): number => node.span.end - 1

const functionTypes =
  /^(ArrowFunctionExpression|Constructor|Function(Declaration|Expression)|(Class|Private)Method|(Getter|Setter|Method)Property)$/

/** The body of a function, a method or an accessor. Other nodes, overloads and abstract methods have none. */
export const bodyOf = (node: Node): Node | undefined =>
  functionTypes.test(node.type ?? "") ? (((node.function ?? node).body ?? undefined) as Node | undefined) : undefined

const withoutEffect = new Set(["span", "ctxt", "typeAnnotation", "returnType", "typeParameters", "typeArguments"])

/** Visits the fields that matter when the program runs. Lists are visited as nodes without a type. */
export const forFields = (node: Node, visit: (child: Node) => void, read?: (field: string) => void): void => {
  for (const name in node) {
    if (withoutEffect.has(name)) continue
    const child: unknown = node[name as keyof Node]
    read?.(typeof child === "object" ? name : `${name}=${String(child)}`)
    if (typeof child === "object" && child !== null) visit(child as Node)
  }
}

export const hashOf = (data: string | Uint8Array): string => Bun.hash(data).toString(36)

export interface Outline {
  /** The same for code that differs only in layout, comments, types and the functions inside it. */
  readonly hash: string
  readonly names: ReadonlySet<string>
  readonly types: ReadonlySet<string>
}

/**
 * Describes a node. The functions in it are left out, and so is the node's own content if it is one and `isOpened` is
 * false.
 */
export const outlineOf = (top: Node, isOpened = false): Outline => {
  const [names, types] = [new Set<string>(), new Set<string>()]
  let text = ""
  const read = (field: string): void => {
    text += `${field}\0`
  }
  const visit = (node: Node): void => {
    if (bodyOf(node) !== undefined && !(isOpened && node === top)) {
      read(`${node.type} ${node.isStatic}`)
      const name = node.key ?? node.identifier
      if (name) visit(name)
      return
    }
    if (node.type !== undefined) types.add(node.type)
    if (node.type === "Identifier") names.add(String(node.value))
    forFields(node, visit, read)
    read(")")
  }
  visit(top)
  return { hash: hashOf(text), names, types }
}
