/**
 * Every program loads the generated SQL at its start. The migrations repeat the same statements for each column family
 * and each version, so a statement that occurs several times is written once, as a function of the family.
 */
import { allFamilies } from "@reefkv/engine"

/** A shorter statement is easier to read in its place. */
const sharedLengthMin = 100
/** Longer names come first, because `raw` is also the beginning of `raw_lock`. */
const familyName = new RegExp(`(?<="cf_)(?:${allFamilies.toSorted((a, b) => b.length - a.length).join("|")})`)
/** A string as `JSON.stringify` writes the value of a property. */
const propertyValue = /(?<=^ +"[^"]+": )".*"/gm

/** Returns the source of a function, and the argument for which it returns the statement. */
const generalized = (statement: string): { readonly source: string; readonly argument: string } => {
  const cf = familyName.exec(statement)?.[0]
  if (cf === undefined) return { source: `(): string => ${JSON.stringify(statement)}`, argument: "" }
  const pieces = statement.split(new RegExp(`(?<="cf_)${cf}`)).map((piece) => JSON.stringify(piece))
  return { source: `(cf: string): string => ${pieces.join(" + cf + ")}`, argument: JSON.stringify(cf) }
}

const statementsIn = (literal: string): ReadonlyArray<string> => (JSON.parse(literal) as string).split(";")

/** Returns the declarations of the shared statements, followed by the given declarations, which call them. */
export const withSharedStatements = (declarations: ReadonlyArray<string>): ReadonlyArray<string> => {
  const statements = declarations.flatMap((text) => text.match(propertyValue) ?? []).flatMap(statementsIn)
  const long = statements.filter(({ length }) => length >= sharedLengthMin)
  const bySource = Map.groupBy(long, (statement) => generalized(statement).source)
  const shared = [...bySource].flatMap(([source, uses]) => (uses.length > 1 ? source : []))
  const expressionOf = (statement: string): string => {
    const { argument, source } = generalized(statement)
    return shared.includes(source) ? `sql${shared.indexOf(source)}(${argument})` : JSON.stringify(statement)
  }
  const rewritten = (literal: string): string => {
    const expressions = statementsIn(literal).map(expressionOf)
    return expressions.length === 1 ? expressions.join() : `[${expressions.join(", ")}].join(";")`
  }
  return [
    ...shared.map((source, at) => `const sql${at} = ${source}`),
    ...declarations.map((text) => text.replace(propertyValue, rewritten))
  ]
}
