/**
 * Resolves the names of a SELECT as SQLite does, and follows a column through aliases, subqueries and common table
 * expressions. A name that might belong to an unknown table has no type.
 */
import { quoted } from "../names.ts"
import { type Context, Expressions } from "./Expressions.ts"
import { type Operand, oneOf, referenceTo, type Sorted, type Span, type Uses, type Value } from "./operands.ts"
import { isQuery, isSyntax, isWord, splitAt, splitAtCommas, type Tokens } from "./tokens.ts"

export interface Relation {
  readonly columns: ReadonlyArray<readonly [name: string | undefined, value: Value | Operand]>
  /** False if the relation may have other columns, or if the positions of its columns are unknown. */
  readonly isComplete: boolean
}

const unknown: Relation = { columns: [], isComplete: false }
const ofJsonEach: Relation = {
  columns: ["key", "value", "type", "atom", "id", "parent", "fullkey", "path"].map((name) => [name, {}]),
  isComplete: true
}
const clauseWords = ["select", "values", "from", "where", "group", "having", "window", "order", "limit"]

const valueIn = ({ columns }: Relation, name: string | undefined): Value | undefined =>
  name === undefined ? undefined : columns.find(([one]) => one === name)?.[1]

const valuesOf = ({ columns, isComplete }: Relation): Array<Value | Operand> =>
  isComplete ? columns.map(([, value]) => value) : []

/** The result of a compound SELECT, or of the rows of VALUES. */
const unionOf = (parts: ReadonlyArray<Relation>): Relation => {
  const { columns, isComplete } = parts[0] ?? unknown
  const valueAt = (at: number): Value => oneOf(parts.map((part) => (part.isComplete && part.columns[at]?.[1]) || {}))
  return { columns: columns.map(([name], at) => [name, valueAt(at)]), isComplete }
}

/** Splits a SELECT into its clauses, by their first word. The FROM of `is distinct from` begins no clause. */
const clausesOf = (tokens: Tokens): ReadonlyMap<string, Tokens> => {
  const starts = [...tokens.keys()].filter(
    (at) => isSyntax(tokens[at], ...clauseWords) && !isSyntax(tokens[at - 1], "distinct")
  )
  return new Map(starts.map((at, i) => [tokens[at]!.text, tokens.slice(at + 1, starts[i + 1])]))
}

/** The words of an expression, without parentheses and the names of tables. */
const spellingOf = (tokens: Tokens): string =>
  tokens
    .filter((token, at) => !isSyntax(token, ".") && !isSyntax(tokens[at + 1], "."))
    .map(({ inner, text }) => (inner === undefined ? ` ${text} ` : spellingOf(inner)))
    .join("")

/** A term of an ORDER BY, and the result column to which it refers by name or by position. */
interface Term {
  readonly operand: Operand | undefined
  readonly selected: Relation["columns"][number] | undefined
}

const hasMarkIn = (tokens: Tokens, span: Span): boolean =>
  tokens.some(({ inner, kind, offset }) =>
    inner === undefined ? kind === "mark" && span.start <= offset && offset < span.end : hasMarkIn(inner, span)
  )

/** The terms of a compound SELECT can sort it as a subquery only if all of them refer to its result columns. */
const sortedCompound = (terms: ReadonlyArray<Term>, tokens: Tokens): Array<Sorted> => {
  const last = tokens[tokens.findIndex((token) => isSyntax(token, "order")) - 1]
  const compound = last && { start: tokens[0]!.offset, end: last.end }
  const areColumns = terms.every(({ selected }) => selected !== undefined)
  return terms.map(({ operand, selected: [name, value] = [undefined, operand ?? {}] }) =>
    areColumns && name !== undefined ? { value, operand, text: quoted(name), compound } : { value, operand: undefined }
  )
}

export class Scope implements Context {
  readonly uses: Uses
  private readonly outer: Scope | undefined
  /** The tables of the copy in the outermost scope, and the common table expressions in the others. */
  private readonly tables: ReadonlyMap<string, Relation>
  private readonly sources: Array<readonly [alias: string | undefined, relation: Relation]> = []
  /** The result columns, whose aliases the later clauses can use. */
  private results = unknown
  /** True if USING or NATURAL merges columns, which changes their positions in `*`. */
  private mergesColumns = false

  constructor(uses: Uses, outer: Scope | undefined, tables: ReadonlyMap<string, Relation> = new Map()) {
    this.uses = uses
    this.outer = outer
    this.tables = tables
  }

  resolve(name: string, qualifier: string | undefined): Value {
    const sources = this.sourcesNamed(qualifier)
    for (const source of sources) {
      const value = valueIn(source, name)
      if (value !== undefined) return value
    }
    if (sources.some(({ isComplete }) => !isComplete)) return {}
    const aliased = qualifier === undefined ? valueIn(this.results, name) : undefined
    return aliased ?? this.outer?.resolve(name, qualifier) ?? {}
  }

  subquery(tokens: Tokens): ReadonlyArray<Value | Operand> {
    return valuesOf(this.query(tokens))
  }

  private query(tokens: Tokens): Relation {
    const start = tokens.findIndex((token) => isSyntax(token, "select", "values"))
    if (start === -1) return unknown
    const scope = isWord(tokens[0], "with") ? this.withCommonTables(tokens.slice(1, start)) : this
    const parts = splitAt(tokens.slice(start), "union", "intersect", "except").map(clausesOf)
    const scopes = parts.map(() => new Scope(this.uses, scope))
    const results = parts.map((clauses, at) => scopes[at]!.select(clauses))
    const result = results.length === 1 ? results[0]! : unionOf(results)
    const terms = splitAtCommas(parts.at(-1)?.get("order")?.slice(1) ?? []).map((term): Term => {
      // The term of a compound SELECT repeats a result column of some part, and must be rewritten like that column.
      const spelling = spellingOf(term).replace(/ (?:collate|asc|desc|nulls) .*/s, "")
      const part = parts.findIndex((clauses) => spellingOf(clauses.get("select") ?? []).includes(spelling))
      const [operand] = new Expressions(term, scopes[part] ?? scopes[0]!).first()
      // In ORDER BY, a result column has precedence over a table's column.
      const named = result.columns.find(([name]) => name !== undefined && name === operand?.word)
      return { operand, selected: named ?? (result.isComplete ? result.columns[Number(operand?.word) - 1] : undefined) }
    })
    if (parts.length === 1) this.uses.sorted.push(...terms.map((term) => scopes[0]!.sortedBy(term, tokens)))
    else this.uses.sorted.push(...sortedCompound(terms, tokens.slice(start)))
    return result
  }

  /**
   * Describes a term of this SELECT's ORDER BY. Inside a call, a number is no position, and a table's column has
   * precedence over an alias. So a term that refers to a result column may need another text there.
   */
  private sortedBy({ operand, selected }: Term, tokens: Tokens): Sorted {
    if (selected === undefined) return { value: operand ?? {}, operand }
    const [name, value] = selected
    const isShadowed = this.sources.some(([, source]) => !source.isComplete || valueIn(source, name) !== undefined)
    if (name !== undefined && !(isShadowed && "start" in value)) return { value, operand, text: quoted(name) }
    // A copy of a parameter would be a further parameter.
    if (!("start" in value) || hasMarkIn(tokens, value)) return { value, operand: undefined }
    return { value, operand, text: { start: value.start, end: value.end } }
  }

  private withCommonTables(tokens: Tokens): Scope {
    const definitions = splitAtCommas(tokens.slice(isWord(tokens[0], "recursive") ? 1 : 0))
    // Declare all names first. A definition can refer to itself or to a later one, which hides a table of that name.
    const tables = new Map(definitions.map(([name]) => [name?.text ?? "", unknown]))
    const scope = new Scope(this.uses, this, tables)
    for (const definition of definitions) {
      const result = scope.query(definition.at(-1)?.inner ?? [])
      const [names, values] = [definition[1]?.inner, valuesOf(result)]
      const columns = names && splitAtCommas(names).map(([name], at) => [name?.text, values[at] ?? {}] as const)
      tables.set(definition[0]?.text ?? "", columns === undefined ? result : { columns, isComplete: true })
    }
    return scope
  }

  private select(clauses: ReadonlyMap<string, Tokens>): Relation {
    const rows = clauses.get("values")
    if (rows !== undefined) return unionOf(splitAtCommas(rows).map(([row]) => this.resultsOf(row?.inner ?? [], false)))
    const conditions = this.addSources(clauses.get("from") ?? [])
    const list = clauses.get("select") ?? []
    this.results = this.resultsOf(list.slice(isSyntax(list[0], "distinct", "all") ? 1 : 0), true)
    const others = ["where", "group", "having", "window", "limit"].map((word) => clauses.get(word) ?? [])
    for (const clause of [...conditions, ...others]) new Expressions(clause, this).all()
    return this.results
  }

  private resultsOf(list: Tokens, hasNames: boolean): Relation {
    let isComplete = true
    const columns = splitAtCommas(list).flatMap((item): Relation["columns"] => {
      if (isSyntax(item.at(-1), "*")) {
        const sources = this.sourcesNamed(item.at(-3)?.text)
        isComplete &&= !this.mergesColumns && sources.every((source) => source.isComplete)
        return sources.flatMap((source) => source.columns.map(([name, value]) => [name, referenceTo(value)] as const))
      }
      const [operand, rest] = new Expressions(item, this).first()
      const path = item.length === 1 && item[0]?.inner !== undefined ? item[0].inner : item
      const isPath = path.every((token, at) => (at % 2 === 0 ? token.kind === "name" : isSyntax(token, ".")))
      const name = rest.at(-1) ?? (isPath ? path.at(-1) : undefined)
      if (hasNames && name === undefined && operand !== undefined) this.uses.unnamed.push(operand)
      return [[hasNames ? name?.text : undefined, operand ?? {}]]
    })
    return { columns, isComplete }
  }

  /** Adds the tables of a FROM clause. Returns the expressions in it, which can refer to all of those tables. */
  private addSources(tokens: Tokens): Array<Tokens> {
    this.mergesColumns ||= tokens.some((token) => isWord(token, "using") || isWord(token, "natural"))
    return splitAt(tokens, ",", "join").flatMap((joined) => {
      const [table = [], ...conditions] = splitAt(joined, "on")
      const [first, ...rest] = isSyntax(table[1], ".") ? table.slice(2) : table
      if (first === undefined) return conditions
      const args = rest[0]?.inner && rest.shift()?.inner
      const word = rest[isSyntax(rest[0], "as") ? 1 : 0]
      const hasAlias =
        word !== undefined && word.kind !== "keyword" && !isWord(word, "using") && !isWord(word, "indexed")
      const alias = hasAlias ? word.text : undefined
      if (first.inner === undefined) this.sources.push([alias ?? first.text, this.tableNamed(first.text)])
      // A subquery in FROM sees the outer scopes, but not the other tables of this clause.
      else if (isQuery(first.inner)) this.sources.push([alias, (this.outer ?? this).query(first.inner)])
      else {
        const nested = this.addSources(first.inner)
        if (alias !== undefined) this.sources.push([alias, unknown])
        return [...nested, ...conditions]
      }
      return [args ?? [], ...conditions]
    })
  }

  private sourcesNamed(qualifier: string | undefined): Array<Relation> {
    return this.sources.filter(([alias]) => qualifier === undefined || alias === qualifier).map(([, source]) => source)
  }

  private tableNamed(name: string): Relation {
    return (
      this.tables.get(name) ??
      this.outer?.tableNamed(name) ??
      (/^jsonb?_(?:each|tree)$/.test(name) ? ofJsonEach : unknown)
    )
  }
}
