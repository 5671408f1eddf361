/** What happens without a call that could report it. */

import { shown, textOf } from "@reefkv/format"
import { terminalLine } from "@reefkv/wire"
import type { CollectionError, KvError } from "./errors.ts"

interface JobFailure {
  readonly queue: string
  readonly id: string
  readonly attempt: number
  /** What was thrown, or a KvError with the reason `deadline`. */
  readonly error: unknown
}

export type DatabaseEvent =
  /** An index that was added to a collection is whole: searches use it from now on. */
  | { readonly type: "indexes-filled"; readonly collection: string }
  /** The rows do not fit an added index. Searches read all rows instead. After a correction, `indexed` fills it. */
  | { readonly type: "index-refused"; readonly collection: string; readonly error: CollectionError }
  /** A declared index is not used until the program acts: it was dropped, or it waits for `upgrade`. Searches may read all rows. */
  | { readonly type: "index-unused"; readonly collection: string; readonly field: string; readonly message: string }
  /** Files of an embedded database are damaged. Calls that need them fail with the same reason. */
  | { readonly type: "damaged"; readonly message: string }
  /** The clock of an embedded database's machine was set. TTLs, delays and leases do not follow the jump. */
  | { readonly type: "clock-set"; readonly message: string }
  /** A certificate in the option `tls` ends within four weeks. It is repeated once a day. */
  | { readonly type: "certificate-ends"; readonly message: string }
  /** The data may not be where the program expects it: in memory for an undefined directory, or in a directory named `:memory:`. */
  | { readonly type: "location"; readonly message: string }
  /** `open` with the option `cluster` still waits, and says for what. */
  | { readonly type: "node-waits"; readonly message: string }
  /** A line of the node's log, from the level `warning` on unless the setting `log.level` names another. */
  | { readonly type: "node-log"; readonly level: "debug" | "info" | "warning" | "error"; readonly message: string }
  /** The node of this process has failed, as after an error of its disk. Calls go on with the other nodes; a new `open` starts it again. */
  | { readonly type: "node-stopped"; readonly error: KvError }
  /** An attempt at a message has failed: its function or a migration has thrown, its time is over, or its process died while it ran alone. */
  | ({ readonly type: "job-failed" } & JobFailure)
  /** The message of the `job-failed` before this event has become a dead letter. */
  | ({ readonly type: "job-dead" } & JobFailure)
  /** Background work has failed and will be repeated. */
  | { readonly type: "failed"; readonly work: string; readonly error: unknown }

export type OnEvent = (event: DatabaseEvent) => void

export const print = (text: string): void => process.emitWarning(terminalLine(`reefkv: ${text}`))

/** Prints an event that is a failure, unless it is that of a job. */
export const warn: OnEvent = (event) => {
  if (event.type === "index-refused") {
    print(`an index is not used, because the rows do not fit it: ${event.error.message}`)
  }
  if (event.type === "index-unused") print(`${event.collection}: ${event.message}`)
  if (event.type === "damaged") print(`the data is damaged: ${event.message}`)
  if (event.type === "clock-set" || event.type === "location" || event.type === "node-waits") print(event.message)
  if (event.type === "certificate-ends") print(event.message)
  if (event.type === "node-log" && event.level === "error") print(event.message)
  if (event.type === "node-stopped") print(`${event.error.message}; calls go on if enough other nodes run`)
  if (event.type === "failed") print(`${event.work}: ${textOf(event.error)}; it will be repeated`)
}

/** So many events of one type and queue are printed in each period. */
const jobWarningsMax = 5
const jobPeriodMs = 600_000
const jobErrorLengthMax = 1_000

/** For programs without `onEvent`: failures are printed by the runtime. */
export const makeWarn = (nowMs = (): number => performance.now()): OnEvent => {
  const counts = new Map<string, number>()
  let periodEndMs = Number.NEGATIVE_INFINITY
  return (event) => {
    if (event.type !== "job-failed" && event.type !== "job-dead") return warn(event)
    if (nowMs() >= periodEndMs) {
      for (const [kind, count] of counts) {
        if (count > jobWarningsMax) print(`${kind}: ${count - jobWarningsMax} more were not printed`)
      }
      counts.clear()
      periodEndMs = nowMs() + jobPeriodMs
    }
    const { attempt, error, id, queue, type } = event
    const kind = `${queue}: ${type === "job-dead" ? "dead letters" : "failed attempts"}`
    const count = (counts.get(kind) ?? 0) + 1
    counts.set(kind, count)
    if (count > jobWarningsMax) return
    const what = type === "job-dead" ? "is a dead letter after" : "has failed in"
    print(`${queue}: the job ${shown(id)} ${what} attempt ${attempt}: ${textOf(error).slice(0, jobErrorLengthMax)}`)
    if (count === jobWarningsMax)
      print(`${kind}: no more are printed for up to ten minutes; the option onEvent gets all`)
  }
}
