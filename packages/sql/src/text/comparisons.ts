/** Finds the comparisons among the tokens of one nesting level of parentheses. */
import { endsValue, isSyntax, splitAtCommas, type Token, type Tokens } from "./tokens.ts"

export interface Comparison {
  readonly left: Tokens
  /** `between` counts as `>=` and `<=`, and `in` as one comparison for each element. A `not` is ignored. */
  readonly operator: string
  readonly right: Tokens
}

const operators = ["=", "==", "!=", "<>", "<", "<=", ">", ">=", "is"]
const mirrored: Readonly<Record<string, string>> = { "<": ">", "<=": ">=", ">": "<", ">=": "<=" }

const isInOperand = (token: Token | undefined): boolean =>
  token !== undefined && token.kind !== "keyword" && !isSyntax(token, ",", ";", ...operators)

/** The left operand of the operator at this position. */
export const operandBefore = (level: Tokens, at: number): Tokens => {
  let end = isSyntax(level[at - 1], "not") ? at - 1 : at
  if (isSyntax(level[end - 2], "collate")) end -= 2
  let start = end
  while (isInOperand(level[start - 1])) start--
  return level.slice(start, end)
}

export const operandFrom = (level: Tokens, start: number): Tokens => {
  const isAlias = (at: number): boolean => level[at]?.kind === "name" && endsValue(level[at - 1])
  let end = start
  while (isInOperand(level[end]) && !isAlias(end)) end++
  return level.slice(start, end)
}

const rightSidesAt = (level: Tokens, at: number): Array<readonly [operator: string, right: Tokens]> => {
  const [token, next] = [level[at]!, level[at + 1]]
  if (isSyntax(token, ...operators)) return [[token.text, operandFrom(level, at + (isSyntax(next, "not") ? 2 : 1))]]
  if (isSyntax(token, "between")) {
    const lower = operandFrom(level, at + 1)
    const and = at + 1 + lower.length
    const upper = isSyntax(level[and], "and") ? operandFrom(level, and + 1) : []
    return [
      [">=", lower],
      ["<=", upper]
    ]
  }
  if (!isSyntax(token, "in") || next?.inner === undefined || next.inner.some((one) => isSyntax(one, "select")))
    return []
  return splitAtCommas(next.inner).map((element) => ["in", element])
}

const withoutParentheses = (operand: Tokens): Tokens => (operand.length === 1 && operand[0]?.inner) || operand

/** Each comparison is listed in both directions, so a caller needs to look for a column only on the left. */
export const comparisonsOf = (level: Tokens): Array<Comparison> =>
  level.flatMap((_, at) => {
    const sides = rightSidesAt(level, at)
    const left = sides.length === 0 ? [] : withoutParentheses(operandBefore(level, at))
    return sides.flatMap(([operator, side]) => {
      const right = withoutParentheses(side)
      return [
        { left, operator, right },
        { left: right, operator: mirrored[operator] ?? operator, right: left }
      ]
    })
  })
