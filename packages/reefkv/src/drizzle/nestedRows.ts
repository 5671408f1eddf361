/**
 * Keeps the values of a relational query exact. Drizzle selects related rows as JSON, by one of these subqueries:
 *
 *    (select json_array(COLUMNS) as "data" from … "users_city" …) as "city"
 *    (select coalesce(json_group_array(json_array(COLUMNS)), json_array()) as "data" from … "users_orders" …) as "orders"
 *
 * `json_array` refuses bytes or reads them as JSONB, and `JSON.parse` rounds large integers. Drizzle has no hook for
 * either. So the driver makes these subqueries write bytes in hex, and parses their results itself. Other SQL is unchanged.
 */

/** A token, or the parts between a pair of parentheses. */
type Part = string | Array<Part>

const token = /(?:"[^"]*")+|'[^']*'|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\/|[\w ]+|[\s\S]/g

/**
 * Parses SQL into tokens that are nested by parentheses. Returns undefined if the parentheses do not match, which
 * SQLite will report.
 */
const parse = (sql: string): Array<Part> | undefined => {
  const open: Array<Array<Part>> = []
  let parts: Array<Part> = []
  for (const [text] of sql.matchAll(token)) {
    if (text === "(") {
      open.push(parts)
      parts = []
    } else if (text === ")") {
      const outer = open.pop()
      if (outer === undefined) return undefined
      outer.push(parts)
      parts = outer
    } else parts.push(text)
  }
  return open.length === 0 ? parts : undefined
}

const textOf = (parts: ReadonlyArray<Part>): string =>
  parts.map((part) => (typeof part === "string" ? part : `(${textOf(part)})`)).join("")

/** If `part` begins with the text `start` followed by parentheses, returns the contents of those parentheses. */
const argumentsOf = (part: Part | undefined, start: string): Array<Part> | undefined =>
  Array.isArray(part) && part[0] === start && Array.isArray(part[1]) ? part[1] : undefined

/** Returns the COLUMNS of a subquery that has one of the two forms in the header comment. */
const columnsOf = (part: Part | undefined): Array<Part> | undefined =>
  part?.[3] === '"data"'
    ? (argumentsOf(part, "select json_array") ??
      argumentsOf(argumentsOf(argumentsOf(part, "select coalesce"), "json_group_array"), "json_array"))
    : undefined

const bytesKey = "reefkv:bytes"
const columnName = /^ ?(?:"[^"]*"\.?)+$/

const exactColumn = (parts: ReadonlyArray<Part>): string => {
  const nested = parts.length <= 2 ? columnsOf(parts.at(-1)) : undefined
  if (nested !== undefined) makeExact(nested)
  const text = textOf(parts)
  // Wrap a nested subquery in `json()`, or SQLite may embed its result as a string.
  if (nested !== undefined) return `json(${text})`
  if (!columnName.test(text)) return text
  return `case typeof(${text}) when 'blob' then json_object('${bytesKey}', hex(${text})) else ${text} end`
}

const makeExact = (columns: Array<Part>): void => {
  const split: Array<Array<Part>> = [[]]
  for (const part of columns.splice(0)) {
    if (part === ",") split.push([])
    else split.at(-1)?.push(part)
  }
  columns.push(split.map(exactColumn).join())
}

export interface ExactQuery {
  readonly sql: string
  /** The names of the result's columns that need `parseNested`. */
  readonly relations: ReadonlyArray<string>
}

export const exactQuery = (sql: string): ExactQuery => {
  const parts = sql.includes(' as "data" from ') ? parse(sql) : undefined
  if (parts === undefined) return { sql, relations: [] }
  const relations: Array<string> = []
  for (const [at, part] of parts.entries()) {
    const [columns, alias] = [columnsOf(part), parts[at + 2]]
    if (columns === undefined || parts[at + 1] !== " as " || typeof alias !== "string") continue
    // Skip the program's own subqueries. In Drizzle's subqueries, the table's alias ends with `_` and the name of the
    // relation.
    if (!textOf([part]).includes(`_${alias.slice(1)}`)) continue
    makeExact(columns)
    relations.push(alias.slice(1, -1).replaceAll('""', '"'))
  }
  return { sql: textOf(parts), relations }
}

const revive = (_: string, value: unknown, context?: { readonly source?: string }): unknown => {
  if (typeof value === "object" && value !== null && bytesKey in value)
    return new Uint8Array(Buffer.from(String(value[bytesKey]), "hex"))
  // A number without a decimal point is an INTEGER, because SQLite writes each REAL with a decimal point.
  const source = context?.source ?? ""
  return /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value
}

/**
 * Parses the JSON of related rows into the same values that a plain query returns. A reviver is slow, so it is used
 * only if the text may contain bytes or large integers.
 */
export const parseNested = (json: string): unknown =>
  /[[,:-]\d{16}/.test(json) || json.includes(bytesKey) ? JSON.parse(json, revive) : JSON.parse(json)
