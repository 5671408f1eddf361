/**
 * Writes the functions of a module in the forms that V8 loads fastest, given which of them run at the start:
 *
 *    runs at the start    (a) => a + 1   ─▶  ((a) => a + 1)
 *    does not run then    (a) => a + 1   ─▶  function (a) { return a + 1 }
 *
 * V8 compiles a function in parentheses with its module, which takes a third of the time of compiling it at its first call. It only
 * skims the body of a `function` that is not in parentheses, but in a module it builds the whole syntax tree of each arrow function.
 */
import { decode, encode } from "@jridgewell/sourcemap-codec"
import type { AnyNode, ArrowFunctionExpression, Function as FunctionNode } from "acorn"
import { forChildren, programOf } from "./topLevel.ts"

/** Replaces `removed` characters at `at`. Neither these nor the text contain a line break. */
export interface Edit {
  readonly at: number
  readonly text: string
  readonly removed?: number
}

const isFunction = (node: AnyNode): node is AnyNode & FunctionNode =>
  node.type === "ArrowFunctionExpression" || node.type === "FunctionExpression" || node.type === "FunctionDeclaration"

/** Makes each function evaluate `noteOf(its start)` when it is called. */
export const callNotes = (code: string, noteOf: (start: number) => string): ReadonlyArray<Edit> => {
  const edits: Array<Edit> = []
  const visit = (node: AnyNode): void => {
    const body = isFunction(node) ? node.body : undefined
    const isBlock = body?.type === "BlockStatement"
    if (isBlock) edits.push({ at: body.start + 1, text: `${noteOf(node.start)};` })
    else if (body) edits.push({ at: body.start, text: `(${noteOf(node.start)},` })
    forChildren(node, visit)
    if (body && !isBlock) edits.push({ at: body.end, text: ")" })
  }
  visit(programOf(code))
  return edits
}

/** True if the code may use `this`, `arguments`, `super` or `new.target` of the function around it. */
const usesOuterCall = (node: AnyNode): boolean => {
  if (node.type === "ThisExpression" || node.type === "Super") return true
  if (node.type === "MetaProperty") return node.meta.name === "new"
  if (node.type === "Identifier") return node.name === "arguments" || node.name === "eval"
  if (node.type === "FunctionExpression" || node.type === "FunctionDeclaration") return false
  let isUsed = false
  forChildren(node, (child) => {
    isUsed ||= usesOuterCall(child)
  })
  return isUsed
}

/** Returns no edits if a `function` would mean something else. */
const asFunction = (code: string, arrow: ArrowFunctionExpression): ReadonlyArray<Edit> => {
  const { async, body, end, params, start } = arrow
  const paramsAt = async ? start + "async ".length : start
  const arrowAt = code.indexOf("=>", params.at(-1)?.end ?? start)
  // A line break would end the `return`.
  if (code[paramsAt] !== "(" || code.slice(arrowAt, body.start).includes("\n") || usesOuterCall(arrow)) return []
  const head = { at: paramsAt, text: "function" }
  if (body.type === "BlockStatement") return [head, { at: arrowAt, text: "", removed: 2 }]
  return [head, { at: arrowAt, text: "{return ", removed: 2 }, { at: end, text: "}" }]
}

const isMethod = (node: AnyNode): boolean =>
  node.type === "MethodDefinition" || (node.type === "Property" && (node.method || node.kind !== "init"))

/** `isCalled` gets the start of a function. What is inside a function that was not called stays as it is. */
export const compileHints = (code: string, isCalled: (start: number) => boolean): ReadonlyArray<Edit> => {
  /** At the start of a statement, `function` would begin a declaration. */
  const statementStarts = new Set<number>()
  const editsIn = (node: AnyNode, parent: AnyNode): ReadonlyArray<Edit> => {
    if (node.type === "ExpressionStatement") statementStarts.add(node.start)
    if (isFunction(node) && !isCalled(node.start)) {
      return node.type === "ArrowFunctionExpression" && !statementStarts.has(node.start) ? asFunction(code, node) : []
    }
    const inner: Array<Edit> = []
    forChildren(node, (child) => inner.push(...editsIn(child, node)))
    if (!isFunction(node) || node.type === "FunctionDeclaration" || isMethod(parent)) return inner
    return [{ at: node.start, text: "(" }, ...inner, { at: node.end, text: ")" }]
  }
  const program = programOf(code)
  return editsIn(program, program)
}

/** Edits at the same place keep their order. */
const inOrder = (edits: ReadonlyArray<Edit>): ReadonlyArray<Edit> => edits.toSorted((a, b) => a.at - b.at)

export const editCode = (code: string, edits: ReadonlyArray<Edit>): string => {
  let changed = ""
  let from = 0
  for (const { at, removed = 0, text } of inOrder(edits)) {
    changed += code.slice(from, at) + text
    from = at + removed
  }
  return changed + code.slice(from)
}

/** Moves the columns of the source map of `code` as the edits move the code. */
export const editSourceMap = (map: string, code: string, edits: ReadonlyArray<Edit>): string => {
  const parsed: { readonly mappings: string } = JSON.parse(map)
  const lines = decode(parsed.mappings)
  const due = inOrder(edits)
  let next = 0
  let lineAt = 0
  for (const [line, { length }] of code.split("\n").entries()) {
    const first = next
    while (next < due.length && due[next]!.at <= lineAt + length) next++
    const onLine = due.slice(first, next)
    for (const segment of lines[line] ?? []) {
      const before = onLine.filter(({ at }) => at < lineAt + segment[0])
      for (const { removed = 0, text } of before) segment[0] += text.length - removed
    }
    lineAt += length + 1
  }
  return JSON.stringify({ ...parsed, mappings: encode(lines) })
}
