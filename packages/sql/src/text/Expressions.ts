/**
 * Parses expressions with SQLite's precedence, and records how they use their operands. It accepts any tokens, and
 * leaves syntax errors to SQLite.
 */
import { valueOfCall, valueOfCast } from "./functions.ts"
import { arithmeticOf, type Operand, oneOf, referenceTo, type Uses, type Value } from "./operands.ts"
import { isQuery, isSyntax, isWord, type Token, type Tokens } from "./tokens.ts"

export interface Context {
  readonly uses: Uses
  resolve(name: string, qualifier: string | undefined): Value
  /** Analyzes a subquery, and returns its result columns. A column is an `Operand` if it is one expression. */
  subquery(tokens: Tokens): ReadonlyArray<Value | Operand>
}

const precedences: ReadonlyMap<string, number> = new Map(
  [
    "or",
    "and",
    "",
    "= == != <> is in between like glob regexp match isnull notnull not",
    "< <= > >=",
    "escape",
    "& | << >>",
    "+ -",
    "* / %",
    "|| -> ->>",
    "collate"
  ].flatMap((level, at) => level.split(" ").map((operator) => [operator, at + 1] as const))
)
const [ofNot, ofEquality, ofSign] = [3, 4, 12]

const constants: ReadonlyMap<string, Partial<Operand>> = new Map<string, Partial<Operand>>([
  ["null", { type: "null" }],
  ["true", { literal: "boolean" }],
  ["false", { literal: "boolean" }],
  ["current_date", { type: "day" }],
  ["current_timestamp", { type: "seconds" }]
])

export class Expressions {
  private readonly tokens: Tokens
  private readonly context: Context
  private at = 0

  constructor(tokens: Tokens, context: Context) {
    this.tokens = tokens
    this.context = context
  }

  /** Returns the first expression, and the tokens after it. */
  first(): readonly [Operand | undefined, Tokens] {
    return [this.expression(), this.tokens.slice(this.at)]
  }

  /** Parses all expressions of a clause, and skips the words between them. Returns those before an ORDER BY. */
  all(): Array<Operand> {
    const operands: Array<Operand> = []
    let isOrder = false
    // A frame such as `range 5 preceding` computes with the term, so the term must stay a number.
    const hasRangeFrame = this.tokens.some(
      (token, at) =>
        isWord(token, "range") && this.tokens.slice(at).some(({ kind }) => kind === "number" || kind === "mark")
    )
    while (this.at < this.tokens.length) {
      isOrder ||= isSyntax(this.next, "order")
      const startsTerm = isSyntax(this.tokens[this.at - 1], "by", ",")
      const operand = this.expression()
      if (operand === undefined) this.at++
      else if (!isOrder) operands.push(operand)
      else if (startsTerm)
        this.context.uses.sorted.push({ value: operand, operand: hasRangeFrame ? undefined : operand })
    }
    return operands
  }

  private get next(): Token | undefined {
    return this.tokens[this.at]
  }

  private take(word: string): boolean {
    const isNext = isWord(this.next, word)
    if (isNext) this.at++
    return isNext
  }

  private inside(tokens: Tokens): Expressions {
    return new Expressions(tokens, this.context)
  }

  /** Returns an operand that reaches from `start` to the last token that was read. */
  private from(start: number, value: Partial<Operand>): Operand {
    return { ...value, start, end: this.tokens[Math.min(this.at, this.tokens.length) - 1]!.end }
  }

  /** Parses an expression whose operators bind more tightly than `above`. */
  private expression(above = 0): Operand | undefined {
    let left = this.primary()
    while (left !== undefined) {
      const token = this.next
      const precedence = token !== undefined && isWord(token, token.text) ? (precedences.get(token.text) ?? 0) : 0
      if (precedence <= above) break
      this.take("not")
      const operator = this.tokens[this.at++]?.text ?? ""
      left = this.from(left.start, this.operation(left, operator, precedence))
    }
    return left
  }

  private operation(left: Operand, operator: string, precedence: number): Partial<Operand> {
    const { uses } = this.context
    if (["isnull", "notnull", "null"].includes(operator)) return { type: "scalar" }
    if (operator === "collate") {
      this.at++
      return { ...oneOf([left]), word: left.word }
    }
    if (operator === "in") return this.membership(left)
    if (operator === "is") for (const word of ["not", "distinct", "from"]) this.take(word)
    const right = this.expression(precedence)
    if (right === undefined) return {}
    const both = [left, right]
    if (operator === "between") {
      const upper = this.take("and") ? this.expression(ofEquality) : undefined
      if (upper !== undefined) this.compare([...both, upper], true)
    } else if (["=", "==", "!=", "<>", "is"].includes(operator)) this.compare(both, false)
    else if (["<", "<=", ">", ">="].includes(operator)) this.compare(both, true)
    else if (["||", "like", "glob"].includes(operator)) {
      uses.asText.push(...both)
      return {}
    } else if (operator === "->") return { type: "json" }
    // The operator returns a plain value, or JSON text for an array or an object, like a column of the type `any`.
    else if (operator === "->>") return { type: "any" }
    else if (["+", "-", "*", "/", "%"].includes(operator)) {
      uses.asNumber.push(...both)
      if (operator !== "/") return arithmeticOf(both)
    }
    return { type: "scalar" }
  }

  /** Records a comparison. Row values are compared part by part. */
  private compare(operands: ReadonlyArray<Operand>, isRange: boolean): void {
    const parts = operands[0]?.items
    if (parts === undefined) this.context.uses.comparisons.push({ operands, isRange })
    else {
      const rows = operands.filter(({ items }) => items?.length === parts.length)
      // The parts of a subquery's row are unknown, and cannot be converted.
      const unknown = isRange && rows.length < operands.length ? [{ start: 0, end: 0 }] : []
      for (const at of parts.keys()) this.compare([...rows.map(({ items }) => items![at]!), ...unknown], isRange)
    }
  }

  private membership(left: Operand): Value {
    const inner = this.next?.inner
    if (inner === undefined) {
      this.primary()
      return { type: "scalar" }
    }
    this.at++
    if (isQuery(inner)) {
      // A column that is not one expression, as in a union, gets an empty range. It has a type, but is not converted.
      const items = this.context.subquery(inner).map((one): Operand => ({ start: 0, end: 0, ...one }))
      this.compare([left, ...(left.items === undefined ? items : [{ start: 0, end: 0, items }])], false)
      return { type: "scalar" }
    }
    const elements = this.inside(inner).all()
    const mark = inner.length === 1 && inner[0]?.kind === "mark" ? elements[0] : undefined
    if (mark !== undefined && mark.count === undefined) this.context.uses.memberships.push({ left, mark })
    this.compare([left, ...elements], false)
    return { type: "scalar" }
  }

  private primary(): Operand | undefined {
    const token = this.next
    if (token === undefined) return undefined
    const isPrefix = isSyntax(token, "not", "-", "+", "~")
    if (!isPrefix && !isSyntax(token, "case") && (token.kind === "keyword" || token.kind === "symbol")) return undefined
    this.at++
    return this.from(token.offset, isPrefix ? this.prefixed(token) : this.valueAt(token))
  }

  private prefixed({ text }: Token): Partial<Operand> {
    const operand = this.expression(text === "not" ? ofNot : ofSign)
    if (operand === undefined) return {}
    if (text === "+") return oneOf([operand])
    if (text !== "-") return { type: "scalar" }
    this.context.uses.asNumber.push(operand)
    return operand.literal === "integer" ? { literal: "integer", word: `-${operand.word}` } : arithmeticOf([operand])
  }

  private valueAt(token: Token): Partial<Operand> {
    const { count, inner = [], kind, parameter, text } = token
    if (kind === "mark") return { count, parameter }
    if (kind === "string") return { literal: "string" }
    if (kind === "number") return { literal: /^[\d_]+$/.test(text) ? "integer" : "float", word: text }
    if (kind === "blob") return {}
    if (kind === "keyword") return this.choice()
    if (kind === "name")
      return this.next?.inner === undefined ? this.reference(token) : this.call(token, this.next.inner)
    if (isQuery(inner)) return oneOf(this.context.subquery(inner).slice(0, 1))
    const items = this.inside(inner).all()
    return items.length === 1 ? items[0]! : { items }
  }

  private reference(first: Token): Partial<Operand> {
    const path = [first.text]
    while (this.take(".")) path.push(this.tokens[this.at++]?.text ?? "")
    const value = referenceTo(this.context.resolve(path.at(-1)!, path.at(-2)))
    if (path.length > 1) return value
    const constant = first.isQuoted || value.column !== undefined ? undefined : constants.get(first.text)
    return constant ?? { ...value, word: first.text }
  }

  private call({ offset, text: name }: Token, inner: Tokens): Value {
    const { uses } = this.context
    this.at++
    if (isQuery(inner)) {
      this.context.subquery(inner)
      return {}
    }
    if (name === "cast") {
      const [operand, rest] = this.inside(inner).first()
      return operand === undefined ? {} : valueOfCast(operand, rest.map(({ text }) => text).join(" "), uses)
    }
    const args = this.inside(inner).all()
    for (const word of ["filter", "over"]) {
      const clause = this.tokens[this.at + 1]
      if (!isWord(this.next, word) || (clause?.kind !== "group" && clause?.kind !== "name")) continue
      this.at += 2
      this.inside(clause.inner ?? []).all()
    }
    return valueOfCall(name, args, inner, this.from(offset, {}), uses)
  }

  /** Parses the rest of a CASE expression. */
  private choice(): Value {
    const compared = [this.expression()]
    const results: Array<Operand | undefined> = []
    while (this.take("when")) {
      compared.push(this.expression())
      if (this.take("then")) results.push(this.expression())
    }
    if (this.take("else")) results.push(this.expression())
    this.take("end")
    if (compared[0] !== undefined)
      this.compare(
        compared.filter((one) => one !== undefined),
        false
      )
    return oneOf(results.map((one) => one ?? {}))
  }
}
