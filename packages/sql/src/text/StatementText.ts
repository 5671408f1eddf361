/** The analysis of a statement's text. It does not depend on the parameters, so it can be cached. */
import { errorIn } from "@reefkv/database"
import { folded } from "../names.ts"
import type { Layout } from "../protocol.ts"
import type { Uses } from "./operands.ts"
import { type Plan, planOf } from "./plan.ts"
import { type Relation, Scope } from "./Scope.ts"
import { levelsOf, type Tokens } from "./tokens.ts"

export type Tables = ReadonlyMap<string, Relation>

export const tablesOf = (layouts: ReadonlyArray<Layout>): Tables =>
  new Map(
    layouts.map(({ fields, keys, name: table }) => {
      const columns = [...keys, ...fields].map(
        (column) => [folded(column.name), { type: column.type, column }] as const
      )
      return [folded(table), { columns, isComplete: true }]
    })
  )

export class StatementText {
  readonly levels: ReadonlyArray<Tokens>
  readonly uses: Uses = { comparisons: [], memberships: [], asText: [], asNumber: [], sorted: [], unnamed: [] }
  readonly plan: Plan
  private readonly tables: Tables

  constructor(sql: string, tables: Tables) {
    this.tables = tables
    this.levels = levelsOf(sql)
    const top = this.levels[0] ?? []
    // Skip the words EXPLAIN QUERY PLAN.
    const start = top[0]?.text === "explain" ? 3 : 0
    try {
      new Scope(this.uses, undefined, tables).subquery(top.slice(start))
    } catch (error) {
      // The parser is recursive. Its stack suffices for far more than the 1,000 levels that SQLite allows.
      throw error instanceof RangeError ? errorIn("sql", "the statement is nested too deeply") : error
    }
    this.plan = planOf(this.uses)
  }

  /** The names of the JSON columns of all tables that the statement mentions. */
  jsonColumns(): ReadonlySet<string | undefined> {
    const names = new Set(this.levels.flat().map(({ text }) => text))
    const columns = [...names].flatMap((name) => this.tables.get(name)?.columns ?? [])
    return new Set(columns.filter(([, { type }]) => type === "json").map(([name]) => name))
  }
}
