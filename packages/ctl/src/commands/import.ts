/** `import`: stores the keys of a file of JSON lines, batch by batch. The file can be of any size, or a pipe. */

import { createReadStream } from "node:fs"
import * as NodeStream from "@effect/platform-node/NodeStream"
import { Batch, plural } from "@reefkv/backup"
import type { KvError } from "@reefkv/client"
import { encodingFlag } from "@reefkv/node"
import { hex, type Item, keyText, messageOf, TextError, TextReader } from "@reefkv/wire"
import { Console, Effect, Option, Stream } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { chosenKind, kindFlags } from "../chosenKind.ts"
import { switchFlag } from "../flags.ts"
import { parseImportLine } from "../importLine.ts"
import { noteWrite } from "../noteWrite.ts"
import { openData } from "../openEndpoint.ts"
import { ResentKeys } from "../ResentKeys.ts"
import { print } from "../root.ts"
import { collectionFlags } from "../rowFiles/common.ts"
import { importCollection, rowFlags } from "../rowFiles/importCollection.ts"
import { refuseGiven } from "../unusedFlags.ts"

/** The number of 64 KiB reads that are passed on together. */
const chunksAtOnce = 16

/** Uses a Node stream, because `FileSystem.stream` cannot read a pipe. */
const chunksOf = (file: string): Stream.Stream<Uint8Array, CtlError> =>
  NodeStream.fromReadable<Buffer, CtlError>({
    evaluate: () => (file === "/dev/stdin" ? process.stdin : createReadStream(file)),
    onError: (error) => new CtlError({ message: `${file}: ${messageOf(error)}` }),
    chunkSize: chunksAtOnce
  })

export const importLines = Command.make(
  "import",
  {
    file: Argument.String("file").pipe(Argument.withDescription("The file to read. Use /dev/stdin for standard input")),
    encoding: encodingFlag,
    ...kindFlags,
    ignoreUnknown: switchFlag(
      "ignore-unknown",
      "Ignore fields other than key, key_hex, value, value_hex and expires_at (seconds since 1970). With --collection, ignore unknown columns and fields"
    ),
    ...collectionFlags,
    ...rowFlags
  },
  Effect.fnUntraced(function* ({ collection, file, ignoreUnknown, ...flags }) {
    if (Option.isSome(collection)) {
      yield* refuseGiven("cannot be used with --collection", { "--raw": flags.raw })
      return yield* importCollection(collection.value, file, { ...flags, ignoreUnknown })
    }
    yield* refuseGiven("needs --collection", {
      "--format": flags.format,
      "--definition": flags.definition,
      "--from-line": flags.fromLine,
      "--from-row": flags.fromRow,
      "--null": flags.nullMarker,
      "--key-fields": flags.keyFields,
      "--type": flags.type.length > 0,
      "--decimal": flags.decimal,
      "--date-order": flags.dateOrder,
      "--header-line": flags.headerLine,
      "--time-zone": flags.timeZone
    })
    const cluster = yield* openData({ mayCreate: true })
    const data = yield* chosenKind(cluster, flags)
    const canExpire = data.kind === "raw" && cluster.form.apiVersion !== "V1"
    const reader = new TextReader({ encoding: flags.encoding })
    const batch = new Batch()
    const resent = new ResentKeys()
    let batchLines = { first: 0, last: 0 }
    let stored = 0
    let expired = 0

    const failed = (problem: string) =>
      `${file}, ${problem}. ${plural(stored, "key")} before it ${stored === 1 ? "is" : "are"} stored`
    const itemOf = (text: string): Item => {
      try {
        const item = parseImportLine(text, { ignoreUnknown })
        if (item.expiresAt > 0 && !canExpire) throw new TextError("these keys cannot expire in this cluster")
        return item
      } catch (error) {
        throw error instanceof TextError ? new TextError(`line ${reader.line}: ${error.message}`) : error
      }
    }
    const write = Effect.suspend(() => {
      const items = batch.take()
      const { first, last } = batchLines
      batchLines = { first: 0, last: 0 }
      if (items.length === 0) return Effect.void
      // `data.write` does not preserve order, so pass only the last line for each key.
      const distinct = [...new Map(items.map((item) => [hex(item.key), item])).values()]
      let wasResent = false
      const onResent = (): void => {
        wasResent = true
      }
      const storing: Effect.Effect<unknown, CtlError | KvError> =
        flags.overwrite || data.insert === undefined
          ? data.write(distinct, onResent)
          : Effect.flatMap(data.insert(distinct, onResent), (key) =>
              key === undefined
                ? Effect.void
                : Effect.fail(
                    new CtlError({
                      message: `the key ${keyText(key)} has another value. To replace it, add --overwrite`
                    })
                  )
            )
      return storing.pipe(
        Effect.andThen(
          Effect.sync(() => {
            stored += items.length
            resent.onWritten(distinct, wasResent)
          })
        ),
        Effect.mapError(
          ({ message, reason }) =>
            new CtlError({
              message: failed(`${first === last ? `line ${first}` : `lines ${first} to ${last}`}: ${message}`),
              ...(reason === "unavailable" || reason === "deadline" ? { reason: "unavailable" } : {})
            })
        )
      )
    })
    const add = (item: Item): void => {
      batch.add(item)
      batchLines = { first: batchLines.first || reader.line, last: reader.line }
    }
    /** Reads lines until the batch is full, and returns the item that did not fit. */
    const fill = (lines: Iterator<string>): Item | undefined => {
      for (let next = lines.next(); next.done !== true; next = lines.next()) {
        const text = next.value.trim()
        if (text === "") continue
        const item = itemOf(text)
        if (item.expiresAt > 0 && item.expiresAt <= cluster.nowSeconds()) expired++
        else if (batch.hasRoomFor(item)) add(item)
        else return item
      }
      return undefined
    }
    const store = Effect.fnUntraced(function* (lines: Iterator<string>) {
      for (;;) {
        const left = yield* Effect.try({ try: () => fill(lines), catch: (error) => error }).pipe(
          Effect.catch((error) =>
            error instanceof TextError
              ? Effect.fail(new CtlError({ message: failed(error.message) }))
              : Effect.die(error)
          )
        )
        if (left === undefined) return
        yield* write
        add(left)
      }
    })

    yield* noteWrite
    yield* Stream.runForEach(chunksOf(file), (chunk) => store(reader.push(chunk)))
    yield* store(reader.end())
    yield* write
    if (resent.warning !== undefined) yield* Console.error(`warning: ${resent.warning}`)
    const leftOut = expired === 0 ? "" : `, ${expired.toLocaleString("en")} left out: expires_at is in the past`
    yield* print({ stored, expired }, () => `${plural(stored, "key")} stored${leftOut}`)
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Store the keys of a file that `export` or `scan --json` has written, or the rows of a collection from JSON lines, a JSON array or CSV"
  ),
  Command.withExamples([
    {
      command: "ctl --data app.db import users.csv --collection users --definition schema.ts --key-fields id",
      description: "Import a spreadsheet through the schema of your program"
    }
  ])
)
