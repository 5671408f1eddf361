/** Caches parsed statements, because parsing takes half as long as a lookup by key. */
import type { Layout } from "../protocol.ts"
import { StatementText, type Tables, tablesOf } from "./StatementText.ts"
import { withSameLiterals } from "./sameLiterals.ts"

/** The most characters of all cached statements. A longer statement is cached alone. */
const cachedCharsMax = 2 ** 17

export class StatementTexts {
  private readonly tables: Tables
  private readonly bySql = new Map<string, StatementText>()
  private chars = 0

  constructor(layouts: ReadonlyArray<Layout>) {
    this.tables = tablesOf(layouts)
  }

  /**
   * Returns the analysis of a statement that differs from `sql` at most in its literals. Use it only for checks,
   * because its literals and offsets may belong to another statement.
   */
  similarTo(sql: string): StatementText {
    return this.bySql.get(sql) ?? this.of(withSameLiterals(sql))
  }

  of(sql: string): StatementText {
    const cached = this.bySql.get(sql)
    if (cached !== undefined) return cached
    if (this.chars + sql.length > cachedCharsMax) {
      this.bySql.clear()
      this.chars = 0
    }
    const text = new StatementText(sql, this.tables)
    this.bySql.set(sql, text)
    this.chars += sql.length
    return text
  }
}
