/** Describes how a reply differs from the recorded one. The texts of errors are not compared. */
import { type Fields, valueAt } from "./recordings.ts"

const errorText = /(^|\.)(message|abort|retryable|error|required_version)$/

const kindOf = (error: Fields | string): string => {
  if (typeof error === "string") return "error"
  const names = Object.keys(error)
  return names.filter((name) => name !== "message" && name !== "retryable").join() || names.join()
}

const outcomeOf = (reply: Fields): string => {
  if ("grpc_error" in reply) return `status ${reply["grpc_error"]}`
  const error = valueAt(reply, "region_error") ?? valueAt(reply, "error") ?? valueAt(reply, "errors.0")
  return error === undefined ? (valueAt<string | undefined>(reply, "header.error.type") ?? "ok") : kindOf(error)
}

const changedPaths = (recorded: unknown, ours: unknown, path: string): ReadonlyArray<string> => {
  if (recorded === undefined || ours === undefined) {
    // `max_read_ts` is ReefKV's own field, which other clients skip.
    return path.endsWith(".message") || path === "max_read_ts" ? [] : [`${ours === undefined ? "-" : "+"}${path}`]
  }
  if (Array.isArray(recorded) && Array.isArray(ours)) {
    return recorded.length === ours.length
      ? recorded.flatMap((item, i) => changedPaths(item, ours[i], path))
      : [`#${path}`]
  }
  if (typeof recorded !== "object" || typeof ours !== "object")
    return recorded === ours || errorText.test(path) ? [] : [path]
  return Object.keys({ ...recorded, ...ours }).flatMap((name) =>
    changedPaths(valueAt(recorded, name), valueAt(ours, name), path === "" ? name : `${path}.${name}`)
  )
}

/**
 * Either `recorded outcome => our outcome`, or the paths of the fields that differ. `-` marks a field that our reply
 * lacks, `+` one that only our reply has, and `#` a list of another length.
 */
export const compare = (recorded: Fields, ours: Fields): ReadonlyArray<string> =>
  outcomeOf(recorded) === outcomeOf(ours)
    ? [...new Set(changedPaths(recorded, ours, ""))]
    : [`${outcomeOf(recorded)} => ${outcomeOf(ours)}`]
