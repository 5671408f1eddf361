/**
 * Finds the parts of a stored value that its schema would reject or normalize, for example by trimming. It runs none of
 * the program's transforms.
 */

import { copyOf, elementIn, fieldIn, isFields, memoized, type SchemaNode, variantsOf } from "@reefkv/database"
import { fieldsOf, hasConvertedPart, isConverted } from "./convertedParts.ts"
import { allows } from "./fieldTypes.ts"

export type Path = ReadonlyArray<PropertyKey>

/**
 * The path of a part, and the text that the schema would store instead. If `tidyText` is absent, the schema rejects the
 * part.
 */
export type Misfit = readonly [path: Path, tidyText?: string]

const folded = (text: string): string => text.trim().toUpperCase().normalize("NFKC")

/**
 * Yields the texts whose spaces or case the schema would change. Stored unchanged, such a text could bypass a unique
 * index.
 */
export function* untidyTexts(given: unknown, output: unknown, path: Path = []): Generator<Misfit> {
  if (typeof given === "string" && typeof output === "string") {
    if (given !== output && folded(given) === folded(output)) yield [path, output]
  } else if ((isFields(given) && isFields(output)) || (Array.isArray(given) && Array.isArray(output))) {
    for (const [name, part] of Object.entries(given))
      yield* untidyTexts(part, Reflect.get(output, name), [...path, name])
  }
}

const childrenOf = (node: SchemaNode, value: unknown): Array<readonly [string, SchemaNode | undefined, unknown]> => {
  if (Array.isArray(value)) return value.map((child, at) => [String(at), elementIn(node, "array", at), child])
  if (!isFields(value)) return []
  const variants = variantsOf(node, value)
  return Array.from(fieldsOf(node, value), ([name, child]) => [name, fieldIn(variants, name), child])
}

/**
 * Validates one part with its own schema. Only zod and valibot can validate a part alone; in the other libraries, a
 * trimmed text counts as converted.
 */
const misfitsInRun = async (node: SchemaNode, value: unknown, path: Path): Promise<Array<Misfit>> => {
  let found: Array<Misfit> = []
  if (value === undefined && allows(node, undefined)) return []
  // Several variants of a union can have the field, and one that fits is enough.
  for (const schema of new Set(node.inputs.map((input) => input.schema))) {
    if (schema === undefined) return []
    try {
      const result = await schema["~standard"].validate(copyOf(value))
      found = result.issues === undefined ? [...untidyTexts(value, result.value, path)] : [[path]]
    } catch {
      // A check that throws refuses the part, and must not stop an export.
      found = [[path]]
    }
    if (found.length === 0) break
  }
  return found
}

const isPlain = memoized((node: SchemaNode) => !hasConvertedPart(node))

export const misfitsOf = async (node: SchemaNode, value: unknown, path: Path = []): Promise<Array<Misfit>> => {
  if (isConverted(node)) return []
  if (isPlain(node)) {
    const whole = await misfitsInRun(node, value, path)
    // One validation of the whole value is enough for most rows. If it fails, check each field, because the caller
    // needs to know which fields do not fit.
    if (whole.length === 0 || path.length > 0 || !isFields(value)) return whole
  }
  const found: Array<Array<Misfit>> = []
  for (const [name, part, child] of childrenOf(node, value)) {
    if (part !== undefined) found.push(await misfitsOf(part, child, [...path, name]))
  }
  return found.flat()
}
