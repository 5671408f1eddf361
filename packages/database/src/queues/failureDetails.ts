/**
 * What a dead letter stores of a thrown value beside its text: the stack, the fields, and the errors that caused it. The value can be
 * anything: huge, cyclic, or with getters that throw. So each walk has a bound, and nothing here throws.
 */
import { encodeValue, type Message, textOf, valueLimits } from "@reefkv/format/internal"

type Details = Pick<Message, "causes" | "stack">

const textLengthMax = 1_000
const framesMax = 20
const causeFramesMax = 5
const frameLengthMax = 300
/** Frames are looked for in this much of the end of a stack. Its beginning is the message, which can take megabytes. */
const stackLengthMax = 65_536
const causesMax = 10
/** Of a longer chain the first causes are kept, and this many from its end, where the root cause is. */
const lastCausesKept = 3
const visitedMax = 1_000
const fieldsMax = 20
const fieldDepthMax = 3
const fieldLengthMax = 200
/** What a message needs to be resent and taken: its locator and its lease. */
const reservedBytes = 1_024

/** The errors of HTTP clients hold the request with its credentials, and a dead letter is shown to every operator. */
const secretName = /auth(?:orization)?$|cookie|credential|passw|secret|token|api.?key|^(?:config|headers|request)$/i
/** The start of a URL, and its password. The user can be empty, as for Redis. A password that was not escaped can contain `/` and `@`. */
const urlPassword = /(:\/\/[^\s:/["]*:)(?!\d+[/?#])[^\s@"]+@(?:[^\s/"]*@)?/g
/** A text is searched this far beyond its cut, for the `@` of a password that begins before the cut. */
const passwordLengthMax = 2_048
const shownElsewhere = new Set(["cause", "message", "name", "stack"])
/** Bun adds these to an error, and the stack has the same. */
const positions = new Set(["column", "line", "originalColumn", "originalLine", "sourceURL"])

/** The field `error` of a message. */
export const errorText = (thrown: unknown): string => cut(textOf(thrown), textLengthMax)

/** Adds the details to a message that becomes a dead letter. Beside a value of the largest size there is room for fewer, or none. */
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
  // The text of a plain object is "[object Object]", so its fields are the first cause.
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

/** The value itself, and then its causes, level by level. */
const causesOf = (thrown: object): Array<unknown> => {
  const found = new Set<unknown>([thrown])
  for (const one of found) {
    if (!isObject(one) || found.size >= visitedMax) continue
    // `error` and `suppressed` are those of SuppressedError. Libraries use other names too, such as `originalError`.
    const held = ["error", "suppressed", ...namesOf(one)].map((name) => fieldOf(one, name)).filter(isError)
    for (const cause of [fieldOf(one, "cause"), ...membersOf(one), ...held]) {
      if (cause !== undefined && cause !== null) found.add(cause)
    }
  }
  return [...found]
}

/** Those of an AggregateError. */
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

/** Not `String(error)`: a plain object with a stack, as from a worker or an RPC, has no `toString` of its own. */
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
    // A class can have these as getters, as Response has.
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

/** `instanceof` alone would miss the errors of another realm. */
const isError = (value: unknown): value is Error =>
  isObject(value) && (typeof fieldOf(value, "stack") === "string" || orElse(false, () => value instanceof Error))

const fieldOf = (object: object, name: string): unknown => orElse(undefined, () => Reflect.get(object, name))

const namesOf = (object: object): Array<string> =>
  orElse([], () => (ArrayBuffer.isView(object) || Array.isArray(object) ? [] : Object.keys(object).slice(0, fieldsMax)))

/** A getter or a proxy can throw. That must not hide the rest of the error, or keep its message from becoming a dead letter. */
const orElse = <A>(fallback: A, read: () => A): A => {
  try {
    return read()
  } catch {
    return fallback
  }
}

/** Every stored text passes here, so it also hides the passwords of URLs. Half of a surrogate pair could not be stored. */
const cut = (text: string, lengthMax: number): string =>
  text
    .slice(0, lengthMax + passwordLengthMax)
    .replace(urlPassword, "$1[hidden]@")
    .slice(0, lengthMax)
    .toWellFormed()
