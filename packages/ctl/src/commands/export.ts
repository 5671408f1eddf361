/** `export` and `import`: a range of keys as JSON lines, for other programs and for a look with an editor. */

import { createReadStream } from "node:fs"
import * as NodeStream from "@effect/platform-node/NodeStream"
import type { Item } from "@reefkv/wire"
import { EMPTY, fromHex, hex, prefixEnd, textOf } from "@reefkv/wire"
import { Effect, Option, Schema, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { type ClusterData, type KindData, openCluster } from "../backup/clusterData.ts"
import { CtlError } from "../CtlError.ts"
import { bytesFlag } from "../keys.ts"
import { print, printLine } from "../root.ts"
import { plural } from "../units.ts"

const linesAtOnce = 1_000
/** Reads of a file, of 64 KiB each. */
const chunksAtOnce = 16

const rawFlag = Flag.Boolean("raw").pipe(
  Flag.withDescription("Raw keys, in a cluster that has both kinds or is empty; default are those of transactions"),
  Flag.withDefault(false)
)

const chosen = Effect.fnUntraced(function* ({ form, kinds, kindsFor, timestamp }: ClusterData, isRaw: boolean) {
  const wanted = kinds.find(({ kind }) => kind === (isRaw ? "raw" : "txn"))
  if (wanted !== undefined) return wanted
  const [only] = kinds as readonly [KindData]
  // With API version V1 an empty cluster takes either kind.
  const isEmpty =
    form.apiVersion === "V1" && !(yield* only.pages({ start: EMPTY, end: EMPTY }, yield* timestamp))?.length
  if (isRaw && !isEmpty) return yield* new CtlError({ message: "--raw: the cluster has transactional keys" })
  return isRaw ? (kindsFor(["raw"])[0] ?? only) : only
})

/** Text where it is text, otherwise hex. */
const part = (name: "key" | "value", bytes: Uint8Array) => {
  const text = textOf(bytes)
  return text === undefined ? { [`${name}_hex`]: Buffer.from(bytes).toString("hex") } : { [name]: text }
}

export const exportLines = Command.make(
  "export",
  {
    start: bytesFlag("start").pipe(Flag.withDescription("The first key"), Flag.optional),
    end: bytesFlag("end").pipe(Flag.withDescription("The key to stop before"), Flag.optional),
    prefix: bytesFlag("prefix").pipe(
      Flag.withDescription("Only keys with this prefix; not with start or end"),
      Flag.optional
    ),
    raw: rawFlag
  },
  Effect.fnUntraced(function* ({ end, prefix, raw, start }) {
    if (Option.isSome(prefix) && (Option.isSome(start) || Option.isSome(end))) {
      return yield* new CtlError({ message: "a range is given by prefix or by start and end", exitCode: 2 })
    }
    const cluster = yield* openCluster
    const data = yield* chosen(cluster, raw)
    const range = Option.isSome(prefix)
      ? { start: prefix.value, end: prefixEnd(prefix.value) }
      : { start: Option.getOrElse(start, () => EMPTY), end: Option.getOrElse(end, () => EMPTY) }
    const pages = data.pages(range, yield* cluster.timestamp)
    let isEmpty = true
    for (let page = yield* pages; page !== undefined; page = yield* pages) {
      isEmpty &&= page.length === 0
      const lines = page.map(({ expiresAt, key, value = EMPTY }) =>
        JSON.stringify({
          ...part("key", key),
          ...part("value", value),
          ...(expiresAt > 0 ? { expires_at: expiresAt } : {})
        })
      )
      if (lines.length > 0) yield* printLine(lines.join("\n"))
    }
    const rawData = cluster.kinds.find(({ kind }) => kind === "raw")
    if (isEmpty && data.kind === "txn" && rawData !== undefined && (yield* rawData.pages(range, 0n))?.length) {
      return yield* new CtlError({ message: "there are only raw keys to export, and none of transactions: add --raw" })
    }
  }, Effect.scoped)
).pipe(
  Command.withDescription("Print keys and values as JSON lines, all as of one timestamp"),
  Command.withExamples([{ command: "ctl export --prefix city/ > cities.jsonl", description: "A part of the keys" }])
)

const Hex = Schema.String.check(Schema.isPattern(/^(?:[0-9a-fA-F]{2})*$/))
/** Half of a surrogate pair has no form in UTF-8. */
const Text = Schema.optionalKey(Schema.NullOr(Schema.String.check(Schema.makeFilter((text) => !/\p{Cs}/u.test(text)))))
const Line = Schema.fromJsonString(
  Schema.Struct({
    key: Text,
    key_hex: Schema.optionalKey(Hex),
    value: Text,
    value_hex: Schema.optionalKey(Hex),
    expires_at: Schema.optionalKey(Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)))
  })
)
const decodeLine = Schema.decodeUnknownOption(Line)

const bytesOf = (text: string | null | undefined, digits: string | undefined): Uint8Array | undefined =>
  digits !== undefined ? fromHex(digits) : typeof text === "string" ? new TextEncoder().encode(text) : undefined

const itemOf = (line: string): Item | undefined => {
  const decoded = decodeLine(line)
  if (Option.isNone(decoded)) return undefined
  const { expires_at = 0, key_hex, key: keyText, value_hex, value: valueText } = decoded.value
  const key = bytesOf(keyText, key_hex)
  const value = bytesOf(valueText, value_hex)
  return key === undefined || key.length === 0 || value === undefined
    ? undefined
    : { key, value, expiresAt: Math.ceil(expires_at) }
}

/** The bytes of each line. The file can be a pipe, which `FileSystem.stream` cannot read. */
const linesIn = (file: string): Stream.Stream<Uint8Array, CtlError> =>
  NodeStream.fromReadable<Buffer, CtlError>({
    evaluate: () => (file === "/dev/stdin" ? process.stdin : createReadStream(file)),
    onError: (error) => new CtlError({ message: `${file}: ${error instanceof Error ? error.message : String(error)}` }),
    chunkSize: chunksAtOnce
  }).pipe(
    // Latin-1 has a character for each byte, so no byte is changed.
    Stream.map((chunk) => chunk.toString("latin1")),
    Stream.splitLines,
    Stream.map((line) => Buffer.from(line, "latin1"))
  )

export const importLines = Command.make(
  "import",
  { file: Argument.String("file").pipe(Argument.withDescription("/dev/stdin for standard input")), raw: rawFlag },
  Effect.fnUntraced(function* ({ file, raw }) {
    const cluster = yield* openCluster
    const data = yield* chosen(cluster, raw)
    let lineNumber = 0
    let stored = 0
    let expired = 0
    const store = Effect.fnUntraced(function* (lines: ReadonlyArray<Uint8Array>) {
      const items: Array<Item> = []
      for (const bytes of lines) {
        lineNumber++
        // `trim` also removes a byte order mark.
        const line = textOf(bytes)?.trim()
        if (line === undefined) {
          return yield* new CtlError({
            message: `${file}, line ${lineNumber}: the text is not UTF-8; write other bytes as key_hex and value_hex. ${plural(stored, "key")} before it are stored`
          })
        }
        if (line === "") continue
        const item = itemOf(line)
        if (item === undefined) {
          return yield* new CtlError({
            message: `${file}, line ${lineNumber}: expected an object like {"key":"a","value":"b"}, found ${line.slice(0, 80)}. ${plural(stored, "key")} before it are stored`
          })
        }
        if (item.expiresAt > 0 && (data.kind === "txn" || cluster.form.apiVersion === "V1")) {
          return yield* new CtlError({
            message: `${file}, line ${lineNumber}: these keys cannot expire in this cluster`
          })
        }
        if (item.expiresAt > 0 && item.expiresAt * 1_000 <= Date.now()) expired++
        else items.push(item)
      }
      // `write` keeps no order, so it gets only the last line of each key.
      yield* data.write([...new Map(items.map((item) => [hex(item.key), item])).values()])
      stored += items.length
    })
    yield* linesIn(file).pipe(Stream.grouped(linesAtOnce), Stream.runForEach(store))
    const leftOut = expired === 0 ? "" : `, ${expired.toLocaleString("en")} left out: expires_at is in the past`
    yield* print({ stored, expired }, () => `${plural(stored, "key")} stored${leftOut}`)
  }, Effect.scoped)
).pipe(Command.withDescription("Store the keys of a file that `export` or `scan --json` has written"))
