/** `import --collection`: stores the rows of a file or of standard input. */

import { open } from "node:fs/promises"
import { addAbortSignal, type Readable } from "node:stream"
import { plural } from "@reefkv/backup"
import { KvError } from "@reefkv/client"
import { textFlag } from "@reefkv/node"
import { messageOf, terminalLine } from "@reefkv/wire"
import { Console, Effect, Option, Predicate } from "effect"
import { Flag } from "effect/cli"
import { onFile } from "../CtlError.ts"
import { countFlag, switchFlag } from "../flags.ts"
import { noteWrite } from "../noteWrite.ts"
import { print } from "../root.ts"
import { BadInput } from "../transfer/FileRow.ts"
import {
  type CellType,
  cellTypes,
  type DateOrder,
  dateOrders,
  type ImportProgress,
  noNullMarker
} from "../transfer/options.ts"
import { refuseGiven, usageError } from "../unusedFlags.ts"
import { type CollectionFlags, failureOf, formatOf, openRowStore } from "./common.ts"
import { progressInScope } from "./progressInScope.ts"

export const rowFlags = {
  overwrite: switchFlag(
    "overwrite",
    "Replace rows and keys that exist. By default such a row is an error, and so is a key with another value"
  ),
  fromLine: countFlag("from-line", 1).pipe(
    Flag.withDescription("Skip the rows that begin before this line, to continue an import that has stopped"),
    Flag.optional
  ),
  fromRow: countFlag("from-row", 1).pipe(
    Flag.withDescription("Skip the rows of a JSON array before this one, to continue an import that has stopped"),
    Flag.optional
  ),
  keyFields: textFlag("key-fields").pipe(
    Flag.withDescription("The fields or columns that form the key of a row, separated by commas"),
    Flag.optional
  ),
  type: textFlag("type").pipe(
    Flag.withDescription(
      `The type of a CSV column, as in age=number: ${cellTypes.join(", ")}. The name * means all columns without a known type. Repeat the flag for more columns`
    ),
    Flag.atLeast(0)
  ),
  decimal: Flag.Literals("decimal", ["point", "comma"]).pipe(
    Flag.withDescription("The decimal mark of numbers in CSV: point for 1,234.5 and comma for 1.234,5"),
    Flag.optional
  ),
  dateOrder: Flag.Literals("date-order", dateOrders).pipe(
    Flag.withDescription("The order of day and month in CSV: dmy for 31/12/2024 and mdy for 12/31/2024"),
    Flag.optional
  ),
  headerLine: countFlag("header-line", 1).pipe(
    Flag.withDescription(
      "The line of a CSV file that names the columns. The lines above it are skipped. The default is the first line, or the only line below a title that can be the header"
    ),
    Flag.optional
  ),
  nullMarker: textFlag("null").pipe(
    Flag.withDescription(
      `The text of a CSV cell that stands for a missing value, such as NULL. With ${noNullMarker}, only empty cells are missing values`
    ),
    Flag.optional
  ),
  timeZone: textFlag("time-zone").pipe(
    Flag.withDescription("The time zone for dates and times that do not specify one, such as UTC or Europe/Oslo"),
    Flag.optional
  )
}

interface ImportFlags extends CollectionFlags {
  readonly encoding: string
  readonly overwrite: boolean
  readonly ignoreUnknown: boolean
  readonly fromLine: Option.Option<number>
  readonly fromRow: Option.Option<number>
  readonly nullMarker: Option.Option<string>
  readonly keyFields: Option.Option<string>
  readonly type: ReadonlyArray<string>
  readonly decimal: Option.Option<"point" | "comma">
  readonly dateOrder: Option.Option<DateOrder>
  readonly headerLine: Option.Option<number>
  readonly timeZone: Option.Option<string>
}

const typesOf = Effect.fnUntraced(function* (given: ReadonlyArray<string>) {
  const types = new Map<string, CellType>()
  for (const text of given) {
    const [, column, name] = /^(.+)=(\w+)$/s.exec(text) ?? []
    const type = cellTypes.find((one) => one === name)
    if (column === undefined || type === undefined) {
      return yield* usageError(`--type ${text}: expected a column, = and one of ${cellTypes.join(", ")}`)
    }
    if (types.has(column)) return yield* usageError(`--type names ${column} twice`)
    types.set(column, type)
  }
  return types
})

/** Opens the file or standard input. The returned size is 0 if it is unknown. */
const openInput = Effect.fnUntraced(function* (file: string | undefined) {
  if (file === undefined) return { stream: process.stdin as Readable, size: 0 }
  const handle = yield* Effect.acquireRelease(
    onFile(file, () => open(file)),
    (opened) => Effect.promise(() => opened.close())
  )
  const { size } = yield* onFile(file, () => handle.stat())
  return { stream: handle.createReadStream() as Readable, size }
})

const stateText = ({ nextLine, stored, unit }: ImportProgress, how: string): string =>
  stored === 0
    ? "No row was stored"
    : `${plural(stored, "row")} before ${unit} ${nextLine} ${stored === 1 ? "is" : "are"} stored. ${how} with --from-${unit} ${nextLine}`

const swappedText = ({ nextLine }: ImportProgress, order: DateOrder): string =>
  `The stored rows before line ${nextLine} may have day and month swapped. ` +
  `To start again, import the whole file with --date-order ${order} --overwrite. ` +
  "Delete the imported rows first if their ids are generated, or if a date is in their key or a unique field. " +
  `If only this date is wrong, correct it and continue with --from-line ${nextLine}`

export const importCollection = Effect.fnUntraced(function* (collection: string, given: string, flags: ImportFlags) {
  const file = given === "-" || given === "/dev/stdin" ? undefined : given
  const format = yield* formatOf(file, flags)
  if (format !== "csv")
    yield* refuseGiven("is only for CSV", {
      "--type": flags.type.length > 0,
      "--decimal": flags.decimal,
      "--date-order": flags.dateOrder,
      "--header-line": flags.headerLine,
      "--null": flags.nullMarker
    })
  const types = yield* typesOf(flags.type)
  const { size, stream } = yield* openInput(file)
  const { importRows } = yield* Effect.tryPromise({ try: () => import("../transfer/index.ts"), catch: failureOf })
  const { rowStore } = yield* openRowStore({ mayCreate: true })
  yield* noteWrite
  const progress = yield* progressInScope("import")

  const stopping = new AbortController()
  let bytes = 0
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of addAbortSignal(stopping.signal, stream) as AsyncIterable<Uint8Array>) {
      bytes += chunk.length
      yield chunk
    }
  }
  const fromLine = Option.getOrElse(flags.fromLine, () => 1)
  let state: ImportProgress = { stored: 0, expired: 0, nextLine: fromLine, unit: "line" }
  let titleNote: string | undefined
  const importing = importRows(rowStore, chunks(), {
    collection,
    format,
    encoding: flags.encoding,
    definition: Option.getOrUndefined(flags.definition),
    keyFields: Option.getOrUndefined(flags.keyFields)
      ?.split(",")
      .map((name) => name.trim()),
    types,
    decimal: Option.getOrUndefined(flags.decimal),
    dateOrder: Option.getOrUndefined(flags.dateOrder),
    headerLine: Option.getOrUndefined(flags.headerLine),
    timeZone: Option.getOrUndefined(flags.timeZone),
    ignoreUnknown: flags.ignoreUnknown,
    overwrite: flags.overwrite,
    fromLine,
    fromRow: Option.getOrUndefined(flags.fromRow),
    nullMarker: Option.getOrUndefined(flags.nullMarker),
    signal: stopping.signal,
    onTitle: (line) => {
      titleNote = `note: the header is in line ${line}, and the title above it was skipped`
    },
    onProgress: (now) => {
      state = now
      if (size === 0) progress?.count(plural(now.stored, "row"))
      else progress?.show(bytes, size, plural(now.stored, "row"))
    }
  })
  const failure = (error: unknown) => {
    const line =
      Predicate.hasProperty(error, "fileLine") && error.fileLine !== undefined
        ? `, ${state.unit} ${error.fileLine}`
        : ""
    // With --from-line, an earlier run may have stored rows.
    const otherOrder =
      error instanceof BadInput && (state.stored > 0 || fromLine > 1) ? error.otherDateOrder : undefined
    const done =
      error instanceof KvError && error.reason === "undetermined"
        ? `The rows before ${state.unit} ${state.nextLine} are stored, and later ones may be. Continue with --from-${state.unit} ${state.nextLine} --overwrite`
        : otherOrder !== undefined
          ? swappedText(state, otherOrder)
          : stateText(state, error instanceof KvError ? "Continue" : "Correct that, and continue")
    return failureOf(error, `${file ?? "standard input"}${line}: ${messageOf(error)}. ${done}`)
  }
  yield* Effect.tryPromise({ try: () => importing, catch: failure }).pipe(
    Effect.onInterrupt(
      Effect.fnUntraced(function* () {
        stopping.abort()
        // Wait for the running write, so that the reported line number is exact.
        yield* Effect.promise(() => Promise.allSettled([importing]))
        progress?.end()
        yield* Console.error(terminalLine(`note: ${stateText(state, "Continue")}`))
      })
    )
  )
  progress?.end()
  if (titleNote !== undefined) yield* Console.error(titleNote)
  const { expired, stored } = state
  const leftOut = expired === 0 ? "" : `, ${expired.toLocaleString("en")} left out because they have expired`
  yield* print({ stored, expired }, () => `${plural(stored, "row")} stored${leftOut}`)
})
