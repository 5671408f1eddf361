/** The words in which `status` and `queues` describe queues. */
import { shown } from "@reefkv/format"
import type { Count, QueueOverview } from "@reefkv/format/internal/browse"
import { terminalLine } from "@reefkv/wire"

/** A shorter wait is ordinary. */
const longWaitMs = 60_000
const queuesMax = 10

export const countText = ({ count, isPartial }: Count): string => `${count.toLocaleString("en")}${isPartial ? "+" : ""}`

export const ageText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`
}

export const holderLines = ({ holders = [], name }: Pick<QueueOverview, "holders" | "name">): ReadonlyArray<string> =>
  holders.map(({ group, id, isHung, process, runningMs }) =>
    terminalLine(
      `${isHung ? "hung    " : "running "}  job ${shown(id)} of ${shown(name)} has held a slot of the group ${shown(group)} for ${ageText(runningMs)}, in process ${process}`
    )
  )

const linesOf = (queue: QueueOverview): ReadonlyArray<string> => {
  const { dead, isOldestPartial, name, oldestWaitingMs, paused } = queue
  const parts = [
    ...(paused ? ["paused"] : []),
    oldestWaitingMs === 0
      ? "no message waits"
      : `the oldest message has waited ${isOldestPartial ? "at least " : ""}${ageText(oldestWaitingMs)}`,
    ...(dead.count === 0 ? [] : [`${countText(dead)} dead letter${dead.count === 1 ? "" : "s"}`])
  ]
  return [terminalLine(`queue     ${shown(name)}: ${parts.join(", ")}`), ...holderLines(queue)]
}

export const needsLook = ({ dead, holders = [], oldestWaitingMs, paused }: QueueOverview): boolean =>
  paused || dead.count > 0 || oldestWaitingMs >= longWaitMs || holders.some(({ isHung }) => isHung)

export const queueLines = (queues: ReadonlyArray<QueueOverview>): ReadonlyArray<string> => {
  if (queues.length === 0) return []
  const named = queues.filter(needsLook).sort((a, b) => b.oldestWaitingMs - a.oldestWaitingMs)
  if (named.length === 0) return [`queues    ${queues.length}, without long waits or dead letters`]
  const rest = named.length - queuesMax
  return [
    ...named.slice(0, queuesMax).flatMap(linesOf),
    ...(rest > 0 ? [`          and ${rest} more: see \`reefkv ctl queues\``] : [])
  ]
}
