/**
 * Every program loads the generated SQL at its start. The migrations repeat the same statements for each column family
 * and each version, and the variants of a query repeat its columns. Such a part is written once, as a function of the
 * family.
 */
import { allFamilies } from "@reefkv/engine"

/** A shorter part is easier to read in its place. */
const sharedLengthMin = 100
/** Longer names come first, because `raw` is also the beginning of `raw_lock`. */
const familyName = new RegExp(`(?<="cf_)(?:${allFamilies.toSorted((a, b) => b.length - a.length).join("|")})`)
/** Between statements, and between the columns of a query and their source. */
const boundary = /(?=;)|(?<=;)|(?= FROM \(select | as "packed" from |\n +FROM "cf_\w+" AS entry)/
/** A string as `JSON.stringify` writes the value of a property. */
const propertyValue = /(?<=^ +"[^"]+": )".*"/gm

/** Returns the source of a function, and the argument for which it returns the part. */
const generalized = (part: string): { readonly source: string; readonly argument: string } => {
  const cf = familyName.exec(part)?.[0]
  if (cf === undefined) return { source: `(): string => ${JSON.stringify(part)}`, argument: "" }
  const pieces = part.split(new RegExp(`(?<="cf_)${cf}`)).map((piece) => JSON.stringify(piece))
  return { source: `(cf: string): string => ${pieces.join(" + cf + ")}`, argument: JSON.stringify(cf) }
}

const partsIn = (literal: string): ReadonlyArray<string> => (JSON.parse(literal) as string).split(boundary)

/** Returns the declarations of the shared parts, followed by the given declarations, which call them. */
export const withSharedStatements = (declarations: ReadonlyArray<string>): ReadonlyArray<string> => {
  const parts = declarations.flatMap((text) => text.match(propertyValue) ?? []).flatMap(partsIn)
  const long = parts.filter(({ length }) => length >= sharedLengthMin)
  const bySource = Map.groupBy(long, (part) => generalized(part).source)
  const shared = [...bySource].flatMap(([source, uses]) => (uses.length > 1 ? source : []))
  const expressionOf = (part: string): string => {
    const { argument, source } = generalized(part)
    return shared.includes(source) ? `sql${shared.indexOf(source)}(${argument})` : JSON.stringify(part)
  }
  const rewritten = (literal: string): string => partsIn(literal).map(expressionOf).join(" + ")
  return [
    ...shared.map((source, at) => `const sql${at} = ${source}`),
    ...declarations.map((text) => text.replace(propertyValue, rewritten))
  ]
}
