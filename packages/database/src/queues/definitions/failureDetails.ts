/**
 * Extracts the details that a dead letter stores about a thrown value: the stack, the fields, and the errors that
 * caused it. The value can be anything: huge, cyclic, or with getters that throw. So each traversal has a bound, and no
 * function in this file throws.
 */

import { valueLimits } from "../../format/Copier.ts"
import type { Message } from "../../format/messages.ts"
import { textOf } from "../../format/shown.ts"
import { encodeValue } from "../../format/values.ts"

type Details = Pick<Message, "causes" | "stack">

const textLengthMax = 1_000
const framesMax = 20
const causeFramesMax = 5
const frameLengthMax = 300
/**
 * Only this many characters at the end of a stack are searched for frames. A stack begins with the error's message,
 * which can be megabytes long.
 */
const stackLengthMax = 65_536
const causesMax = 10
/**
 * If there are too many causes, the first causes are kept, plus this many from the end of the chain, where the root
 * cause is.
 */
const lastCausesKept = 3
const visitedMax = 1_000
const fieldsMax = 20
const fieldDepthMax = 3
const fieldLengthMax = 200
/**
 * The bytes that stay free in a dead letter, for the locator and the lease that it needs when it is resent and taken.
 */
const reservedBytes = 1_024

/**
 * The names of fields whose values are hidden. The errors of HTTP clients hold the request with its credentials, and
 * every operator can see a dead letter.
 */
const secretName = /auth(?:orization)?$|cookie|credential|passw|secret|token|api.?key|^(?:config|headers|request)$/i
/**
 * Matches the start of a URL, including its password. The user name can be empty, as for Redis. A password that was not
 * escaped can contain `/` and `@`.
 */
const urlPassword = /(:\/\/[^\s:/["]*:)(?!\d+[/?#])[^\s@"]+@(?:[^\s/"]*@)?/g
/**
 * How far beyond its truncation point a text is searched for passwords. A password that begins before that point is
 * recognized only by its closing `@`.
 */
const passwordLengthMax = 2_048
const shownElsewhere = new Set(["cause", "message", "name", "stack"])
/**
 * The source position fields that Bun adds to an error. They are left out, because the stack has the same information.
 */
const positions = new Set(["column", "line", "originalColumn", "originalLine", "sourceURL"])

/** Returns the text for the field `error` of a message. */
export const errorText = (thrown: unknown): string => cut(textOf(thrown), textLengthMax)

/**
 * Adds the details to a message that becomes a dead letter. If the message is close to the size limit, it gets
 * shortened details, or none.
 */
export const withDetails = (message: Message, thrown: unknown): Message => {
  const room = valueLimits.bytesMax - reservedBytes - encodeValue(message).length
  const all = detailsOf(thrown)
  const brief = (text: string) => cut(text, fieldLengthMax)
  const fewer: Details = {
    ...(all.stack !== undefined && { stack: cut(all.stack, textLengthMax) }),
    ...(all.causes !== undefined && { causes: all.causes.slice(-lastCausesKept).map(brief) })
  }
  return { ...message, ...[all, fewer].find((details) => encodeValue(details).length <= room) }
}

const detailsOf = (thrown: unknown): Details => {
  if (!isObject(thrown)) return {}
  const hasStack = isError(thrown)
  // A thrown plain object is kept as the first cause, which shows its fields, because its text is only "[object
  // Object]".
  const found = causesOf(thrown).slice(hasStack ? 1 : 0)
  const describe = (cause: unknown) => described(cause, causeFramesMax)
  const firstKept = causesMax - lastCausesKept - 1
  const causes =
    found.length <= causesMax
      ? found.map(describe)
      : [
          ...found.slice(0, firstKept).map(describe),
          "… more causes are left out",
          ...found.slice(-lastCausesKept).map(describe)
        ]
  return { ...(hasStack && { stack: described(thrown, framesMax) }), ...(causes.length > 0 && { causes }) }
}

/** Returns the thrown value followed by its causes, breadth first. */
const causesOf = (thrown: object): Array<unknown> => {
  const found = new Set<unknown>([thrown])
  for (const one of found) {
    if (!isObject(one) || found.size >= visitedMax) continue
    // Any field that holds an error counts as a cause. SuppressedError uses `error` and `suppressed`, and libraries use
    // other names, such as `originalError`.
    const held = ["error", "suppressed", ...namesOf(one)].map((name) => fieldOf(one, name)).filter(isError)
    for (const cause of [fieldOf(one, "cause"), ...membersOf(one), ...held]) {
      if (cause !== undefined && cause !== null) found.add(cause)
    }
  }
  return [...found]
}

/** Returns the member errors of an AggregateError. */
const membersOf = (error: object): Array<unknown> =>
  orElse([], () => {
    const members = fieldOf(error, "errors")
    return Array.isArray(members) ? Array.from(members.slice(0, fieldsMax)) : []
  })

const described = (value: unknown, frames: number): string => {
  if (typeof value === "string") return cut(value, textLengthMax)
  if (!isError(value)) return cut(written(value, 0), textLengthMax)
  const names = namesOf(value).filter(
    (name) => !shownElsewhere.has(name) && !positions.has(name) && !isError(fieldOf(value, name))
  )
  const fields = names.length === 0 ? "" : ` ${cut(writtenFields(value, names, 0), textLengthMax)}`
  return [headOf(value) + fields, ...framesOf(value).slice(0, frames)].join("\n")
}

/**
 * Returns "name: message". `String(error)` would not work for a plain object with a stack, as from a worker or an RPC,
 * which has no `toString` of its own.
 */
const headOf = (error: object): string => {
  const [name, message] = [fieldOf(error, "name"), fieldOf(error, "message")]
  const parts = [name ?? "Error", message ?? ""].map((part) => (isObject(part) ? written(part, 0) : textOf(part)))
  return cut(parts.filter((part) => part !== "").join(": "), textLengthMax)
}

const framesOf = (error: object): Array<string> => {
  const stack = fieldOf(error, "stack")
  if (typeof stack !== "string") return []
  const lines = stack.slice(-stackLengthMax).split("\n")
  return lines.filter((line) => /^\s+at /.test(line)).map((line) => cut(line, frameLengthMax))
}

const written = (value: unknown, depth: number): string =>
  orElse("[cannot be read]", () => {
    if (typeof value === "string") return JSON.stringify(cut(value, fieldLengthMax))
    if (typeof value === "function") return "[function]"
    if (!isObject(value) || value instanceof Date) return cut(textOf(value), fieldLengthMax)
    if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`
    if (isError(value)) return cut(headOf(value), fieldLengthMax)
    if (depth >= fieldDepthMax) return "…"
    if (Array.isArray(value)) {
      return `[${Array.from(value.slice(0, fieldsMax), (item) => written(item, depth + 1)).join(", ")}]`
    }
    // Look for these fields explicitly, because a class such as Response defines them as inherited getters.
    const inherited = ["message", "code", "status", "statusText"].filter((name) => fieldOf(value, name) !== undefined)
    return writtenFields(value, [...new Set([...inherited, ...namesOf(value)])], depth)
  })

const writtenFields = (object: object, names: ReadonlyArray<string>, depth: number): string => {
  const fields = names.map((name) => {
    const text = secretName.test(name) ? "[hidden]" : written(fieldOf(object, name), depth + 1)
    return `${cut(name, fieldLengthMax)}: ${cut(text, textLengthMax / 2)}`
  })
  return `{ ${fields.join(", ")} }`
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Any object with a stack counts as an error, because `instanceof` alone would miss the errors of another realm. */
const isError = (value: unknown): value is Error =>
  isObject(value) && (typeof fieldOf(value, "stack") === "string" || orElse(false, () => value instanceof Error))

const fieldOf = (object: object, name: string): unknown => orElse(undefined, () => Reflect.get(object, name))

const namesOf = (object: object): Array<string> =>
  orElse([], () => (ArrayBuffer.isView(object) || Array.isArray(object) ? [] : Object.keys(object).slice(0, fieldsMax)))

/**
 * Returns `fallback` if `read` throws. A throwing getter or proxy must not hide the rest of the error, or prevent the
 * message from becoming a dead letter.
 */
const orElse = <A>(fallback: A, read: () => A): A => {
  try {
    return read()
  } catch {
    return fallback
  }
}

/**
 * Truncates a text. Every stored text passes through here, so this function also hides the passwords in URLs. It
 * repairs a split surrogate pair, which could not be stored.
 */
const cut = (text: string, lengthMax: number): string =>
  text
    .slice(0, lengthMax + passwordLengthMax)
    .replace(urlPassword, "$1[hidden]@")
    .slice(0, lengthMax)
    .toWellFormed()
