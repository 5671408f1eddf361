/** Finds the parts of a value that CBOR's library would change or drop without an error. */

type Path = Array<unknown>

/** What would not be read back, with its path; undefined if nothing. The value must have no cycle. */
export const lossOf = (value: unknown): string | undefined => {
  const path: Path = []
  const problem = lossIn(value, path)
  return problem === undefined || path.length === 0 ? problem : `${path.join(".")}: ${problem}`
}

/** After a loss, `path` leads to it. */
const lossIn = (value: unknown, path: Path): string | undefined => {
  if (typeof value === "string") {
    return value.isWellFormed() ? undefined : "the string has a lone surrogate; toWellFormed() replaces it"
  }
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return undefined
  if (Array.isArray(value) || value instanceof Map) return lossInEntries(value.entries(), path)
  if (value instanceof Set) return lossInEntries([...value].entries(), path)
  if (value instanceof Date || value instanceof RegExp || value instanceof Error || value instanceof ArrayBuffer) {
    return undefined
  }
  const entries = Object.entries(value)
  const type = value.constructor?.name
  // Only the own properties of an object are stored. An instance without any has its state elsewhere.
  if (entries.length === 0 && type !== undefined && type !== "Object") {
    return `the content of a ${type} would be lost; store a string or a plain object instead`
  }
  if (Object.hasOwn(value, "__proto__")) return "a property must not be named __proto__; a Map can have this key"
  return lossInEntries(entries, path)
}

const lossInEntries = (entries: Iterable<readonly [unknown, unknown]>, path: Path): string | undefined => {
  for (const [name, part] of entries) {
    path.push(name)
    const problem = lossIn(name, path) ?? lossIn(part, path)
    if (problem !== undefined) return problem
    path.pop()
  }
  return undefined
}
