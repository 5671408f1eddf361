/** The text by which values are compared. It leaves out what no program can rely on, such as the wording of an error. */
import { isRealTime } from "./way.ts"

/** The fields of errors that a program can act on. */
const errorFields = ["reason", "code", "collection", "field", "key", "position", "rowsChanged"]
/** These hold prose, the paths of a checkout, or the id of a process. */
const unstableFields = new Set(["message", "stack", "causes", "process"])
/** The lower 18 bits of a timestamp count the requests within a millisecond. */
const isTimestamp = (value: bigint): boolean => value > 2n ** 58n && value < 2n ** 60n

const hourMs = 3_600_000
/** UUIDs, and the ids of messages. */
const generatedId = /^([\da-f]{8}-[\da-f-]{27}|\d{18}-\d+)$/

/** On real time, what a clock has decided is compared only roughly. All durations are an hour then. */
const showTimed = (value: unknown): string | undefined => {
  if (typeof value === "string") return generatedId.test(value) ? "<id>" : undefined
  if (typeof value !== "number" && !(value instanceof Date)) return undefined
  if (Math.round(Number(value) / hourMs) === 1) return "<an hour>"
  const hours = Math.round((Number(value) - Date.now()) / hourMs)
  return Math.abs(hours) <= 1 ? `<in ${hours} hours>` : undefined
}

const showError = (error): string => {
  const fields = errorFields.filter((name) => error[name] !== undefined).map((name) => `${name}: ${show(error[name])}`)
  const paths = (error.issues ?? []).map(({ path = [] }) => Array.from(path, (part) => String(part?.key ?? part)))
  if (paths.length > 0) fields.push(`issues: ${show(paths)}`)
  if (error.reason === undefined) fields.push(JSON.stringify(error.message))
  return `${error.name}(${fields.join(", ")})`
}

export const show = (value: unknown, parents: ReadonlyArray<unknown> = []): string => {
  const timed = isRealTime ? showTimed(value) : undefined
  if (timed !== undefined) return timed
  if (typeof value === "string") return JSON.stringify(value)
  if (typeof value === "bigint") return isTimestamp(value) ? "<timestamp>" : `${value}n`
  if (typeof value === "function") return "<function>"
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value)
  if (parents.includes(value)) return "<cycle>"
  if (value instanceof Error) return showError(value)
  if (value instanceof Date) return `Date(${value.getTime()})`
  if (value instanceof Uint8Array) return `${value.constructor.name}(${value.toHex()})`
  if (value instanceof AbortSignal) return `AbortSignal(${value.aborted})`
  if ("~standard" in value) return "<schema>"
  // The other fields of a queue's definition are not public, or differ between releases.
  if ("messages" in value && "migrations" in value && "name" in value) return `<queue ${value.name}>`
  const inner = (part: unknown) => show(part, [...parents, value])
  if (Array.isArray(value)) return `[${value.map(inner).join(", ")}]`
  if (value instanceof Map || value instanceof Set) return `${value.constructor.name}${inner([...value])}`
  const fields = Object.entries(value).map(([name, part]) =>
    unstableFields.has(name) ? name : `${name}: ${inner(part)}`
  )
  const type = Object.getPrototypeOf(value) === Object.prototype ? "" : (value.constructor?.name ?? "null")
  return `${type}{${fields.join(", ")}}`
}
