/** Small, plausible bugs in a source file: a forgotten guard, statement, condition or limit, and a wrong bound. */
import { bodyOf, endOf, forFields, type Node, parse, startOf } from "../changed/syntax.ts"

export interface Mutant {
  /** `FILE:LINE:COLUMN:KIND`, followed by a number if several bugs of that kind start there. */
  readonly id: string
  readonly file: string
  readonly line: number
  /** The byte offsets of the replaced code. */
  readonly start: number
  readonly end: number
  readonly from: string
  readonly to: string
}

const bounds: Readonly<Record<string, string>> = { "<": "<=", "<=": "<", ">": ">=", ">=": ">" }
/** Removing these statements changes only diagnostics. */
const diagnostics = /^(yield\* |void )?(assert|invariant|console\.|Effect\.log|log[A-Z]\w*\(|log\()/

export const applyMutant = (source: string, { end, start, to }: Mutant): string => {
  const bytes = Buffer.from(source)
  return bytes.toString("utf8", 0, start) + to + bytes.toString("utf8", end)
}

export const mutantsOf = (file: string, source: string): ReadonlyArray<Mutant> => {
  const bytes = Buffer.from(source)
  const textOf = (node: Node): string => bytes.toString("utf8", startOf(node), endOf(node))
  const found: Array<Mutant> = []
  const counts = new Map<string, number>()
  const add = (kind: string, node: Node, to: string): void => {
    const before = bytes.toString("utf8", 0, startOf(node)).split("\n")
    const name = `${file}:${before.length}:${(before.at(-1)?.length ?? 0) + 1}:${kind}`
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    const id = count === 1 ? name : `${name}${count}`
    found.push({ id, file, line: before.length, start: startOf(node), end: endOf(node), from: textOf(node), to })
  }
  const addFor = (node: Node): void => {
    const { expression, left, operator = "", right, test, type } = node
    if (type === "IfStatement" && test && !node.alternate) add("if", test, "false")
    if (type === "ExpressionStatement" && expression && !textOf(node).startsWith("super("))
      add("statement", expression, "void 0")
    if (type === "BinaryExpression" && left && right) {
      if (operator in bounds) add("bound", node, `${textOf(left)} ${bounds[operator]} ${textOf(right)}`)
      if (operator === "&&" || operator === "||") add("condition", node, textOf(left))
      if ((operator === "+" || operator === "-") && right.value === 1) add("off-by-one", node, textOf(left))
    }
    const first = node.arguments?.length === 2 ? node.arguments[0]?.expression : undefined
    if (first && node.callee && /^Math\.(min|max)$/.test(textOf(node.callee))) add("limit", node, `(${textOf(first)})`)
  }
  const visit = (node: Node, isInFunction: boolean): void => {
    if (node.type === "ExpressionStatement" && diagnostics.test(textOf(node))) return
    if (isInFunction) addFor(node)
    const body = bodyOf(node)
    if (body === undefined) forFields(node, (child) => visit(child, isInFunction))
    else visit(body, true)
  }
  for (const statement of parse(source)) visit(statement, false)
  return found
}
