/**
 * Finds expectations about promises, and runs of fast-check, that are not awaited. Both return a promise. Without
 * `await`, the next lines of the test run too early, and the test can end before a failure is reported.
 */
import { forFields, type Node, parse, startOf } from "./changed/syntax.ts"

/** A file without these words is not parsed. */
const mayConcernPromise = /\.(rejects|resolves)\b|\bexpect\(\s*async\b|\bfc\.(assert|sample)\(/

/** Whether the node is the call of a matcher after `rejects`, `resolves` or `expect(async …)`. */
const isPromiseMatcher = (node: Node): boolean => {
  if (node.type !== "CallExpression" || node.callee?.type !== "MemberExpression") return false
  let start = node.callee
  let hasModifier = false
  for (; start.object !== undefined; start = start.object) {
    hasModifier ||= start.property?.value === "rejects" || start.property?.value === "resolves"
  }
  return start.callee?.value === "expect" && (hasModifier || start.arguments?.[0]?.expression?.async === true)
}

const isRunOfFastCheck = ({ type, callee }: Node): boolean =>
  type === "CallExpression" && callee?.object?.value === "fc" && /^(assert|sample)$/.test(`${callee.property?.value}`)

/** A function that returns the matcher's promise leaves the waiting to its caller. */
const takesPromise = new Set(["AwaitExpression", "ReturnStatement", "ArrowFunctionExpression"])

/** These expressions pass the value of an operand on to their own parent. */
const passesOn = new Set(["ConditionalExpression", "ParenthesisExpression"])

/** The numbers of the lines on which such expectations begin. */
export const unawaitedLines = (text: string): ReadonlyArray<number> => {
  if (!mayConcernPromise.test(text)) return []
  const lines: Array<number> = []
  const visit = (node: Node, parent?: Node): void => {
    if ((isPromiseMatcher(node) || isRunOfFastCheck(node)) && !takesPromise.has(parent?.type ?? "")) {
      lines.push(Buffer.from(text).subarray(0, startOf(node)).toString().split("\n").length)
    }
    forFields(node, (child) => visit(child, passesOn.has(node.type ?? "") ? parent : node))
  }
  for (const statement of parse(text)) visit(statement)
  return lines
}
