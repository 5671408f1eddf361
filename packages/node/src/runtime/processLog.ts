/**
 * The log of a process, on stderr: the events of stores and schedulers, and everything logged through Effect. stdout is
 * reserved for the output of the command. Each event is one line, in one of two formats:
 *
 *   text   `<UTC time> <LEVEL> <text>`
 *   json   `{"time":…,"level":…,"message":…}`, and for an event its type and the ids of its store and region
 */
import { inspect } from "node:util"
import { type StoreEvent, StoreEvents } from "@reefkv/core"
import { type SchedulerEvent, SchedulerEvents } from "@reefkv/scheduler"
import { type EventLevel, schedulerEventLine, storeEventLine } from "@reefkv/server"
import { terminalJson, terminalLine } from "@reefkv/wire"
import { Layer, Logger, type LogLevel, References } from "effect"

export interface LogOptions {
  /** The lowest level that is printed. */
  readonly level: EventLevel
  readonly format: "text" | "json"
  /**
   * An info line that is held back until the first other line is logged. A start that is refused thus prints only its
   * error.
   */
  readonly firstLine?: string
}

const effectLevels = { debug: "Debug", info: "Info", warning: "Warn", error: "Error" } as const satisfies Record<
  EventLevel,
  LogLevel.LogLevel
>
const severities: Readonly<Record<EventLevel, number>> = { debug: 0, info: 1, warning: 2, error: 3 }
const labelWidth = 5

interface Line {
  readonly date: Date
  readonly level: string
  readonly message: string
  readonly event?: StoreEvent | SchedulerEvent
}

const textLine = ({ date, level, message }: Line): string =>
  `${date.toISOString()} ${level.toUpperCase().padEnd(labelWidth)} ${terminalLine(message.replaceAll("\n", " | "))}`

/** Formats a line as JSON. The fields `time`, `level` and `message` are named as in TiKV's and PD's JSON logs. */
const jsonLine = ({ date, event, level, message }: Line): string =>
  terminalJson(
    JSON.stringify({
      time: date.toISOString(),
      level: level.toUpperCase(),
      message,
      event: event?.type,
      store_id: event !== undefined && "storeId" in event ? event.storeId : undefined,
      region_id: event !== undefined && "regionId" in event ? event.regionId : undefined
    })
  )

export const layerProcessLog = ({ firstLine, format, level }: LogOptions): Layer.Layer<never> => {
  const formatted = format === "json" ? jsonLine : textLine
  const write = (line: Line) => void process.stderr.write(`${formatted(line)}\n`)
  let waiting = severities[level] <= severities.info ? firstLine : undefined
  return layerLines(level, (line) => {
    if (waiting !== undefined) write({ date: line.date, level: effectLevels.info, message: waiting })
    waiting = undefined
    write(line)
  })
}

const eventLevels: Readonly<Record<string, EventLevel>> = { Debug: "debug", Info: "info", Warn: "warning" }

/** Passes the log's lines to a callback instead of stderr, for a program that has its own log. */
export const layerLogTo = (lowest: EventLevel, write: (level: EventLevel, message: string) => void) =>
  layerLines(lowest, ({ level, message }) => write(eventLevels[level] ?? "error", terminalLine(message)))

const layerLines = (level: EventLevel, write: (line: Line) => void): Layer.Layer<never> => {
  /** The logger for lines that are logged through Effect. A message of several parts becomes one line. */
  const logger = Logger.make<unknown, void>(({ date, logLevel, message }) => {
    const parts = Array.isArray(message) ? message : [message]
    const text = parts.map((part) => (typeof part === "string" ? part : inspect(part))).join(" ")
    write({ date, level: logLevel, message: text })
  })
  const print = <Event extends StoreEvent | SchedulerEvent>(
    event: Event,
    lineOf: (event: Event) => { readonly level: EventLevel; readonly text: string }
  ): void => {
    const { level: eventLevel, text } = lineOf(event)
    if (severities[eventLevel] < severities[level]) return
    write({ date: new Date(), level: effectLevels[eventLevel], message: text, event })
  }
  return Layer.mergeAll(
    Logger.layer([logger]),
    Layer.succeed(References.MinimumLogLevel, effectLevels[level]),
    Layer.succeed(StoreEvents, { listening: () => true, emit: (event) => print(event, storeEventLine) }),
    Layer.succeed(SchedulerEvents, { listening: () => true, emit: (event) => print(event, schedulerEventLine) })
  )
}
