/** Splits a statement into tokens. It accepts any text, and leaves syntax errors to SQLite. */
import { folded } from "../names.ts"

export interface Token {
  /** A `mark` is the `?` of a parameter, and a `group` is a pair of parentheses. */
  readonly kind: "name" | "keyword" | "string" | "number" | "blob" | "mark" | "symbol" | "group"
  /** The token's text, in lower case and without quotes. */
  readonly text: string
  readonly offset: number
  /** The offset after the token. For a group, it is set when its closing parenthesis is read. */
  end: number
  /** Set for a string or a name in quotes, which is never a keyword. */
  readonly isQuoted?: boolean
  /** The index of a mark's parameter. */
  readonly parameter?: number
  /**
   * Set if this mark stands for a long list `(?, ?, …)`: the number of its parameters. Such a list becomes one token,
   * because query builders write thousands of marks.
   */
  readonly count?: number
  /** The tokens of a group. */
  readonly inner?: Tokens
}

export type Tokens = ReadonlyArray<Token>

const pattern =
  /\(\?,[?, ]{32,}\)|--[^\n]*|\/\*.*?(?:\*\/|$)|[xX]'[^']*'|(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|\.?\d(?:[eE][+-]\d|[\w.])*|[\w$\x80-\uffff]+|->>?|[<>=!]=|<[<>]|>>|\|\||\S/gs

/** The keywords that can stand next to a comparison. `end` is left out, because it often names a column. */
const keywords: ReadonlySet<string> = new Set(
  `all and as asc between by case collate cross desc distinct else except from full group having in inner intersect is join
  left limit natural not on or order right select then union values when where window`.split(/\s+/)
)

const joinWords = ["cross", "full", "inner", "left", "natural", "right"]
/** The keywords that SQLite also accepts as names without quotes. */
const softKeywords: ReadonlySet<string> = new Set(["asc", "by", "desc", "window", ...joinWords])

/** Such a word is a name where an operand begins: at the start, or after a symbol or most keywords. */
const isKeyword = (text: string, previous: Token | undefined): boolean => {
  if (!softKeywords.has(text)) return keywords.has(text)
  if (previous === undefined || previous.kind === "symbol") return false
  return previous.kind !== "keyword" || isSyntax(previous, "group", "order", ...joinWords)
}

const tokenOf = (source: string, offset: number, previous: Token | undefined): Token => {
  const [text, first, end] = [folded(source), source.charAt(0), offset + source.length]
  if (first === "[") return { kind: "name", text: text.slice(1, -1), offset, end, isQuoted: true }
  if ("'\"`".includes(first)) {
    const unquoted = text.slice(1, -1).replaceAll(first + first, first)
    return { kind: first === "'" ? "string" : "name", text: unquoted, offset, end, isQuoted: true }
  }
  if (text.startsWith("x'")) return { kind: "blob", text, offset, end }
  if (/^\.?\d/.test(text)) return { kind: "number", text, offset, end }
  if (isKeyword(text, previous)) return { kind: "keyword", text, offset, end }
  return { kind: /[\w\x80-\uffff]/.test(first) ? "name" : "symbol", text, offset, end }
}

/** True for one of these keywords or symbols, but not for a string or a quoted name with the same text. */
export const isSyntax = (token: Token | undefined, ...texts: ReadonlyArray<string>): boolean =>
  (token?.kind === "keyword" || token?.kind === "symbol") && texts.includes(token.text)

/** Like `isSyntax`, but also for the words that are keywords only in some places, such as `end` and `like`. */
export const isWord = (token: Token | undefined, text: string): boolean => token?.text === text && !token.isQuoted

export const isQuery = (tokens: Tokens): boolean => isSyntax(tokens[0], "select", "values") || isWord(tokens[0], "with")

/** Returns the tokens of the top level, and those of each pair of parentheses. */
export const levelsOf = (sql: string): ReadonlyArray<Tokens> => {
  let level: Array<Token> = []
  const levels = [level]
  const outer: Array<Array<Token>> = []
  let marks = 0
  for (const { 0: text, index: offset } of sql.matchAll(pattern)) {
    if (text === ";" || text.startsWith("--") || text.startsWith("/*")) continue
    const end = offset + text.length
    if (text === "(") {
      const inner: Array<Token> = []
      level.push({ kind: "group", text, offset, end, inner })
      outer.push(level)
      levels.push(inner)
      level = inner
    } else if (text.startsWith("(")) {
      let count = 0
      for (let at = 0; at < text.length; at++) if (text[at] === "?") count++
      const mark: Token = { kind: "mark", text: "?", offset: offset + 1, end: end - 1, parameter: marks, count }
      level.push({ kind: "group", text: "(", offset, end, inner: [mark] })
      marks += count
    } else if (text === ")" && outer.length > 0) {
      level = outer.pop()!
      level.at(-1)!.end = end
    } else if (text === "?") level.push({ kind: "mark", text, offset, end, parameter: marks++ })
    else level.push(tokenOf(text, offset, level.at(-1)))
  }
  return levels
}

export const splitAt = (tokens: Tokens, ...separators: ReadonlyArray<string>): ReadonlyArray<Tokens> => {
  const parts: Array<Array<Token>> = [[]]
  for (const token of tokens) {
    if (isSyntax(token, ...separators)) parts.push([])
    else parts.at(-1)!.push(token)
  }
  return parts
}

export const splitAtCommas = (tokens: Tokens): ReadonlyArray<Tokens> => splitAt(tokens, ",")
