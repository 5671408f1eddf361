/**
 * Detects parameters that would be compared with unintended quotes. An object whose `toJSON` returns a string is bound
 * as JSON text, including the quotes. That is right only where the statement expects JSON.
 */
import { errorIn } from "@reefkv/database/internal"
import type { Cell } from "./protocol.ts"
import type { StatementText } from "./text/StatementText.ts"
import { isSyntax, type Token, type Tokens } from "./text/tokens.ts"

const unquotingFunctions = /^(?:json\w*|[lr]?trim|replace|substr(?:ing)?)$/
const dateFunctions = /^(?:date|time|datetime|julianday|unixepoch|strftime|timediff)$/

export const isQuoted = (value: unknown, cell: Cell | undefined): boolean =>
  typeof value === "object" && value !== null && "toJSON" in value && typeof cell === "string" && cell.startsWith('"')

const argumentsOf = ({ levels }: StatementText, functions: RegExp): Tokens =>
  levels.flatMap((level) =>
    level.flatMap(({ inner }, at) => (inner && functions.test(level[at - 1]?.text ?? "") ? inner : []))
  )

const isPlainValue = (text: StatementText, operand: Tokens): boolean =>
  isSyntax(operand.at(-2), "->>") ||
  (operand.length === 2 && dateFunctions.test(operand[0]!.text)) ||
  (text.columnOf(operand)?.type ?? "json") !== "json"

/** True if any expression of the statement may have JSON as its value. */
const readsJson = (text: StatementText): boolean =>
  text.levels.flat().some((token, at, all) => {
    if (token.kind !== "name") return isSyntax(token, "->")
    if (token.text.startsWith("json")) return true
    return !isSyntax(all[at + 1], "->>") && text.columnsNamed(token.text).some(({ type }) => type === "json")
  })

const parametersIn = (tokens: ReadonlyArray<Token>): ReadonlySet<number> =>
  new Set(
    tokens.flatMap(({ count = 1, parameter }) =>
      parameter === undefined ? [] : Array.from({ length: count }, (_, i) => parameter + i)
    )
  )

/**
 * Throws if a quoted parameter is used where a plain value is expected. `quoted` holds the indexes of the parameters
 * for which `isQuoted` is true.
 */
export const checkQuoted = (text: StatementText, quoted: ReadonlyArray<number>): void => {
  const unquoted = parametersIn([
    ...argumentsOf(text, unquotingFunctions),
    ...text.levels.flatMap((level) => level.filter((_, at) => isSyntax(level[at + 1], "->", "->>")))
  ])
  const plain = parametersIn([
    ...argumentsOf(text, dateFunctions),
    ...text.comparisons.flatMap(({ left, right }) => (right.length === 1 && isPlainValue(text, left) ? right : []))
  ])
  const hasJson = readsJson(text)
  const wrong = quoted.find((index) => !unquoted.has(index) && (plain.has(index) || !hasJson))
  if (wrong === undefined) return
  throw errorIn(
    "sql",
    `parameter ${wrong + 1} is an object whose toJSON returns a string, so it would be compared with quotes around it. ` +
      "Pass a Date, a number or a string, for example from its toDate() or toJSON()"
  )
}
