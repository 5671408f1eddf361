/**
 * Analyzes which columns the text of a statement refers to. The analysis ignores scopes, so a name with two meanings
 * counts as unknown.
 */
import { folded } from "../names.ts"
import type { Column, Layout } from "../protocol.ts"
import { type Comparison, comparisonsOf } from "./comparisons.ts"
import { endsValue, isSyntax, levelsOf, type Token, type Tokens } from "./tokens.ts"

export interface TableColumn extends Column {
  readonly table: string
}

const columnsOfJsonEach = ["key", "value", "type", "atom", "id", "parent", "fullkey", "path"]

/** Returns the names that this token defines, such as an alias, which then need not mean a table's column. */
const namesDefinedBy = ({ inner, kind, text }: Token, at: number, level: Tokens): ReadonlyArray<string> => {
  if (inner !== undefined) {
    // Detect the column list of a common table expression, as in `with recent(id, at) as (…)`.
    const isColumnList = isSyntax(level[at + 1], "as") && /^(?:\(|not|materialized)$/.test(level[at + 2]?.text ?? "")
    return isColumnList ? inner.map((name) => name.text) : []
  }
  return (kind === "name" || kind === "string") && (isSyntax(level[at - 1], "as") || endsValue(level[at - 1]))
    ? [text]
    : []
}

export class StatementText {
  readonly levels: ReadonlyArray<Tokens>
  readonly comparisons: ReadonlyArray<Comparison>
  /** The comparisons whose left operand is a date column. */
  readonly dateComparisons: ReadonlyArray<{ readonly column: TableColumn; readonly comparison: Comparison }>
  readonly aliases: ReadonlySet<string>
  /** Each table of the statement, with its name and its aliases. */
  private readonly tables = new Map<Layout, Set<string>>()
  private readonly redefined: ReadonlySet<string>
  private readonly hasJsonEach: boolean

  constructor(sql: string, layouts: ReadonlyArray<Layout>) {
    this.levels = levelsOf(sql)
    this.comparisons = this.levels.flatMap(comparisonsOf)
    const tokens = this.levels.flat()
    const byName = new Map(layouts.map((layout) => [folded(layout.name), layout]))
    for (const [at, { kind, text }] of tokens.entries()) {
      const layout = byName.get(text)
      if (layout === undefined || kind === "string" || !isSyntax(tokens[at - 1], "from", "join", ",", ".")) continue
      const names = this.tables.get(layout) ?? new Set([text])
      const alias = tokens[at + (isSyntax(tokens[at + 1], "as") ? 2 : 1)]
      this.tables.set(layout, alias?.kind === "name" ? names.add(alias.text) : names)
    }
    this.aliases = new Set(this.levels.flatMap((level) => level.flatMap(namesDefinedBy)))
    // Aliases can shadow columns only in a statement with subqueries. Within one SELECT, a table's column has
    // precedence over an alias.
    const hasSubquery = tokens.filter((token) => isSyntax(token, "select", "values")).length > 1
    this.redefined = hasSubquery ? this.aliases : new Set()
    this.hasJsonEach = tokens.some(({ text }) => /^jsonb?_(?:each|tree)$/.test(text))
    this.dateComparisons = this.comparisons.flatMap((comparison) => {
      const column = this.columnOf(comparison.left)
      return column?.type === "date" ? { column, comparison } : []
    })
  }

  columnsNamed(name: string, layouts: ReadonlyArray<Layout> = [...this.tables.keys()]): Array<TableColumn> {
    return layouts.flatMap(({ fields, keys, name: table }) =>
      [...keys, ...fields].filter((column) => folded(column.name) === name).map((column) => ({ ...column, table }))
    )
  }

  /**
   * Returns the column that the operand names. Returns undefined if the operand is more than a column name, or if the
   * column's type is ambiguous.
   */
  columnOf(operand: Tokens): TableColumn | undefined {
    const name = operand.at(-1)
    const isPath = operand.every((token, at) => (at % 2 === 0 ? token.kind === "name" : isSyntax(token, ".")))
    if (name === undefined || !isPath || this.redefined.has(name.text)) return undefined
    const qualifier = operand.at(-3)?.text ?? ""
    const owners = [...this.tables].filter(([, names]) => names.has(qualifier)).map(([layout]) => layout)
    if (owners.length === 0 && this.hasJsonEach && columnsOfJsonEach.includes(name.text)) return undefined
    const [first, ...others] = this.columnsNamed(name.text, owners.length > 0 ? owners : undefined)
    return others.every(({ type }) => type === first?.type) ? first : undefined
  }
}
