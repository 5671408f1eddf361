/** One line of a file for `import`: a JSON object as `export` or `scan --json` writes it. */
import { equalBytes, fromHex, type Item, TextError } from "@reefkv/wire"

const fields: ReadonlyArray<string> = ["key", "key_hex", "value", "value_hex", "expires_at"]
/**
 * A larger `expires_at` is probably in milliseconds: this value is the year 5138 in seconds, but 1973 in milliseconds.
 */
const expiresAtMax = 1e11
const shownChars = 60
const encoder = new TextEncoder()

const cut = (text: string): string => (text.length > shownChars ? `${text.slice(0, shownChars)}…` : text)
const shown = (value: unknown): string => cut(JSON.stringify(value))

const objectOf = (text: string): Readonly<Record<string, unknown>> => {
  let why = ""
  try {
    const parsed: unknown = JSON.parse(text)
    if (typeof parsed === "object" && parsed !== null && !Array.isArray(parsed)) return { ...parsed }
  } catch (error) {
    why = `; ${(error as Error).message}`
  }
  if (text.startsWith("[")) why = "; for an array, write one object on each line, as `jq -c '.[]'` does"
  else if (text === "{") why = "; write each object on one line, as `jq -c` does"
  else if (text.endsWith("},")) why = "; there is a comma after the object"
  throw new TextError(`expected an object like {"key":"a","value":"b"}, got ${cut(text)}${why}`)
}

const bytesOf = (name: "key" | "value", object: Readonly<Record<string, unknown>>): Uint8Array => {
  const text = object[name] ?? undefined
  const digits = object[`${name}_hex`] ?? undefined
  if (text !== undefined && typeof text !== "string") {
    throw new TextError(`${name} must be a string, got ${shown(text)}`)
  }
  if (digits === undefined) {
    if (text === undefined)
      throw new TextError(`${name} must be a string, but is ${name in object ? "null" : "missing"}`)
    if (text.isWellFormed()) return encoder.encode(text)
    throw new TextError(`${name} has a lone surrogate, which UTF-8 cannot encode; write bytes as ${name}_hex`)
  }
  if (typeof digits !== "string" || digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) {
    throw new TextError(`${name}_hex must be a string of two hex digits for each byte, got ${shown(digits)}`)
  }
  const bytes = fromHex(digits)
  // `scan --json` writes both the text and the hex field, and a user who edits its output may change only one of them.
  if (text !== undefined && !equalBytes(bytes, encoder.encode(text))) {
    throw new TextError(`${name} and ${name}_hex differ; remove one of them`)
  }
  return bytes
}

const expiryOf = (expiresAt: unknown): number => {
  const expected = "expires_at must be a number of seconds since 1970"
  if (typeof expiresAt !== "number" || expiresAt < 0) throw new TextError(`${expected}, got ${shown(expiresAt)}`)
  if (expiresAt >= expiresAtMax) throw new TextError(`${expected}, and ${expiresAt} looks like milliseconds`)
  return Math.ceil(expiresAt)
}

/** Parses one line. Throws a TextError that does not include the line number. */
export const parseImportLine = (text: string, options: { readonly ignoreUnknown: boolean }): Item => {
  const object = objectOf(text)
  const unknown = options.ignoreUnknown ? undefined : Object.keys(object).find((name) => !fields.includes(name))
  if (unknown !== undefined) {
    throw new TextError(
      `unknown field ${shown(unknown)}; the valid fields are ${fields.join(", ")} (seconds since 1970). --ignore-unknown skips others`
    )
  }
  const key = bytesOf("key", object)
  if (key.length === 0) throw new TextError("key is empty")
  return { key, value: bytesOf("value", object), expiresAt: expiryOf(object.expires_at ?? 0) }
}
