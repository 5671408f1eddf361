/** Formats the lines in which `status` and `queues` describe queues. */

import type { Count, QueueFailures, QueueOverview } from "@reefkv/database"
import { shown } from "@reefkv/database"
import { terminalLine } from "@reefkv/wire"

/** A queue is reported as stuck if its oldest message has waited at least this long. */
const longWaitMs = 60_000
/** A queue with at least this many retries needs attention. Fewer retries are normal, unless they fail repeatedly. */
const manyRetries = 5
const queuesMax = 10
const errorCharsMax = 200

export const countText = ({ count, isPartial }: Count): string => `${count.toLocaleString("en")}${isPartial ? "+" : ""}`

export const ageText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`
}

const holderLines = ({ holders = [], name }: Pick<QueueOverview, "holders" | "name">): ReadonlyArray<string> =>
  holders.map(({ group, id, isHung, process, runningMs }) =>
    terminalLine(
      `${isHung ? "hung    " : "running "}  job ${shown(id)} of ${shown(name)} has held a slot of the group ${shown(group)} for ${ageText(runningMs)}, in process ${process}`
    )
  )

type Failures = QueueFailures & Pick<QueueOverview, "name">

const retriesIn = ({ retriesDue, retrying }: QueueFailures): number => (retrying?.count ?? 0) + (retriesDue?.count ?? 0)

const errorText = (error: string): string =>
  error.length > errorCharsMax ? `${error.slice(0, errorCharsMax).toWellFormed()}…` : error

const retryLines = ({ isFailing, name, retriesDue, retryError, retrying }: Failures): ReadonlyArray<string> => {
  if (retryError === undefined) return []
  const parts = [
    ...(retrying?.count ? [`${countText(retrying)} waiting for a retry`] : []),
    ...(retriesDue?.count ? [`${countText(retriesDue)} due for a retry`] : [])
  ]
  const counts = parts.join(", ") || "the retries are running"
  return [
    `${isFailing ? "failing " : "retrying"}  jobs of ${shown(name)}: ${counts}; typical error: ${errorText(retryError)}`
  ]
}

/** Groups and ids are printed in full, because the user needs them for the suggested commands. */
const heldLines = ({ heldGroupCount: all, heldGroups = [], name }: Failures): ReadonlyArray<string> => {
  if (all === undefined || heldGroups.length === 0) return []
  const rest = { ...all, count: all.count - heldGroups.length }
  return [
    ...heldGroups.map(({ attempts, dueInMs, error, group, id }) => {
      const next = dueInMs === 0 ? "is due" : `runs again in ${ageText(dueInMs)}`
      const cause = error === undefined ? "it was postponed" : `attempt ${attempts} failed: ${errorText(error)}`
      return `held      group ${JSON.stringify(group)} of ${shown(name)} waits for message ${JSON.stringify(id)}, which ${next}; ${cause}`
    }),
    ...(rest.count > 0 || rest.isPartial ? [`          and ${countText(rest)} more`] : []),
    "          Fix the cause and use `reefkv ctl queue run-now QUEUE ID`, or delete the message with `reefkv ctl queue cancel QUEUE ID`."
  ]
}

export const detailLines = (queue: Failures & Pick<QueueOverview, "holders">): ReadonlyArray<string> => [
  ...[...retryLines(queue), ...heldLines(queue)].map(terminalLine),
  ...holderLines(queue)
]

const linesOf = (queue: QueueOverview): ReadonlyArray<string> => {
  const { dead, isOldestPartial, name, oldestWaitingMs, paused } = queue
  const parts = [
    ...(paused ? ["paused"] : []),
    oldestWaitingMs === 0
      ? "no message waits"
      : `the oldest message has waited ${isOldestPartial ? "at least " : ""}${ageText(oldestWaitingMs)}`,
    ...(dead.count === 0 ? [] : [`${countText(dead)} dead letter${dead.count === 1 ? "" : "s"}`])
  ]
  return [terminalLine(`queue     ${shown(name)}: ${parts.join(", ")}`), ...detailLines(queue)]
}

const hasFailures = (queue: QueueFailures): boolean =>
  queue.isFailing === true || queue.heldGroups !== undefined || retriesIn(queue) >= manyRetries

export const needsLook = (queue: QueueOverview): boolean => {
  const { dead, holders = [], oldestWaitingMs, paused } = queue
  const isStuck = oldestWaitingMs >= longWaitMs || holders.some(({ isHung }) => isHung)
  return paused || dead.count > 0 || isStuck || hasFailures(queue)
}

const byUrgency = (a: QueueOverview, b: QueueOverview): number =>
  Number(hasFailures(b)) - Number(hasFailures(a)) ||
  Number(needsLook(b)) - Number(needsLook(a)) ||
  b.oldestWaitingMs - a.oldestWaitingMs

export const queueLines = (queues: ReadonlyArray<QueueOverview>): ReadonlyArray<string> => {
  if (queues.length === 0) return []
  const named = queues.filter((queue) => needsLook(queue) || retriesIn(queue) > 0).sort(byUrgency)
  if (named.length === 0) return [`queues    ${queues.length}, without long waits or dead letters`]
  const rest = named.length - queuesMax
  return [
    ...named.slice(0, queuesMax).flatMap(linesOf),
    ...(rest > 0 ? [`          and ${rest} more: see \`reefkv ctl queues\``] : [])
  ]
}
