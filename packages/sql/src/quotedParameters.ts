/**
 * Detects parameters that would be compared with unintended quotes. An object whose `toJSON` returns a string is bound
 * as JSON text, including the quotes. That is right only where the statement expects JSON.
 */
import { errorIn } from "@reefkv/database"
import type { Cell } from "./protocol.ts"
import { parametersOf, type Value } from "./text/operands.ts"
import type { StatementText } from "./text/StatementText.ts"
import { isSyntax, type Tokens } from "./text/tokens.ts"

const unquotingFunctions = /^(?:json\w*|[lr]?trim|replace|substr(?:ing)?)$/
const dateFunctions = /^(?:date|time|datetime|julianday|unixepoch|strftime|timediff)$/

export const isQuoted = (value: unknown, cell: Cell | undefined): boolean =>
  typeof value === "object" && value !== null && "toJSON" in value && typeof cell === "string" && cell.startsWith('"')

const argumentsOf = ({ levels }: StatementText, functions: RegExp): Tokens =>
  levels.flatMap((level) =>
    level.flatMap(({ inner }, at) => (inner && functions.test(level[at - 1]?.text ?? "") ? inner : []))
  )

const isPlainValue = ({ type }: Value): boolean => type !== undefined && type !== "json"

/** True if any expression of the statement may have JSON as its value. */
const readsJson = (text: StatementText): boolean => {
  const jsonColumns = text.jsonColumns()
  return text.levels.flat().some((token, at, all) => {
    if (token.kind !== "name") return isSyntax(token, "->")
    return token.text.startsWith("json") || (!isSyntax(all[at + 1], "->>") && jsonColumns.has(token.text))
  })
}

const parametersIn = (tokens: Tokens): ReadonlySet<number> => new Set(tokens.flatMap(parametersOf))

/**
 * Throws if a quoted parameter is used where a plain value is expected. `quoted` holds the indexes of the parameters
 * for which `isQuoted` is true.
 */
export const checkQuoted = (text: StatementText, quoted: ReadonlyArray<number>): void => {
  const unquoted = parametersIn([
    ...argumentsOf(text, unquotingFunctions),
    ...text.levels.flatMap((level) => level.filter((_, at) => isSyntax(level[at + 1], "->", "->>")))
  ])
  const ofDates = parametersIn(argumentsOf(text, dateFunctions))
  const isPlain = (index: number): boolean =>
    ofDates.has(index) || isPlainValue(text.plan.compared.get(index)?.other ?? {})
  const hasJson = readsJson(text)
  const wrong = quoted.find((index) => !unquoted.has(index) && (isPlain(index) || !hasJson))
  if (wrong === undefined) return
  throw errorIn(
    "sql",
    `parameter ${wrong + 1} is an object whose toJSON returns a string, so it would be compared with quotes around it. ` +
      "Pass a Date, a number or a string, for example from its toDate() or toJSON()"
  )
}
