/** Finds the columns whose order decides a statement's result. */
import { operandFrom } from "./comparisons.ts"
import type { StatementText, TableColumn } from "./StatementText.ts"
import { isSyntax, splitAtCommas, type Tokens } from "./tokens.ts"

/**
 * Returns the operands of `<`, `<=`, `>` and `>=`. Comparisons with a numeric column are left out, because SQLite
 * converts the text to a number there.
 */
const comparedIn = (text: StatementText): ReadonlyArray<Tokens> =>
  text.comparisons
    .filter(({ operator }) => ["<", "<=", ">", ">="].includes(operator))
    .filter(({ right }) => !["integer", "number"].includes(text.columnOf(right)?.type ?? ""))
    .map(({ left }) => left)

const sortedIn = (text: StatementText, level: Tokens): ReadonlyArray<Tokens> =>
  level.flatMap((token, at) => {
    if (token.text === "min" || token.text === "max") return splitAtCommas(level[at + 1]?.inner ?? [])
    if (!isSyntax(token, "order")) return []
    const terms = splitAtCommas(level.slice(at + 2)).map((term) => operandFrom(term, 0))
    // In ORDER BY, an alias has precedence over a table's column.
    return terms.filter((term) => term.length !== 1 || !text.aliases.has(term[0]!.text))
  })

export const orderedColumnsOf = (text: StatementText): ReadonlyArray<TableColumn> =>
  [...comparedIn(text), ...text.levels.flatMap((level) => sortedIn(text, level))].flatMap(
    (operand) => text.columnOf(operand) ?? []
  )
