/**
 * `export`: writes a range of keys as JSON lines, for other programs or for reading in an editor. With `--collection`,
 * it writes the rows of a collection.
 */

import { syncStandardOutput } from "@reefkv/base"
import { EMPTY, prefixEnd, textIfUtf8 } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError, onFile } from "../CtlError.ts"
import { chosenKind, kindFlags } from "../chosenKind.ts"
import { rangeFlags } from "../flags.ts"
import { evenIfRefused, openData } from "../openEndpoint.ts"
import { printJson } from "../root.ts"
import { collectionFlags } from "../rowFiles/common.ts"
import { exportCollection } from "../rowFiles/exportCollection.ts"
import { refuseGiven } from "../unusedFlags.ts"

/** Returns the JSON field for a key or value: as text if the bytes are valid text, otherwise as hex in `<name>_hex`. */
const part = (name: "key" | "value", bytes: Uint8Array) => {
  const text = textIfUtf8(bytes)
  return text === undefined ? { [`${name}_hex`]: bytes.toHex() } : { [name]: text }
}

export const exportLines = Command.make(
  "export",
  {
    file: Argument.String("file").pipe(
      Argument.withDescription("With --collection, the file to write. The default is standard output"),
      Argument.optional
    ),
    ...rangeFlags,
    ...kindFlags,
    ...collectionFlags
  },
  Effect.fnUntraced(function* ({ collection, end, file, prefix, start, ...flags }) {
    if (Option.isSome(collection)) {
      const ofKeys = { "--start": start, "--end": end, "--prefix": prefix, "--raw": flags.raw }
      yield* refuseGiven("cannot be used with --collection", ofKeys)
      return yield* exportCollection(collection.value, file, flags)
    }
    yield* refuseGiven("needs --collection", {
      "a file": file,
      "--format": flags.format,
      "--definition": flags.definition
    })
    if (Option.isSome(prefix) && (Option.isSome(start) || Option.isSome(end))) {
      return yield* new CtlError({ message: "prefix cannot be combined with start or end", exitCode: 2 })
    }
    const cluster = yield* evenIfRefused(openData())
    const data = yield* chosenKind(cluster, flags)
    const range = Option.isSome(prefix)
      ? { start: prefix.value, end: prefixEnd(prefix.value) }
      : { start: Option.getOrElse(start, () => EMPTY), end: Option.getOrElse(end, () => EMPTY) }
    const pages = data.pages(range, yield* data.kind === "txn" ? cluster.heldTimestamp(range) : cluster.timestamp)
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
      if (lines.length > 0) yield* printJson(lines.join("\n"))
    }
    yield* onFile("standard output", async () => syncStandardOutput())
    const rawData = cluster.kinds.find(({ kind }) => kind === "raw")
    if (
      isEmpty &&
      !flags.txn &&
      data.kind === "txn" &&
      rawData !== undefined &&
      (yield* rawData.pages(range, 0n))?.length
    ) {
      return yield* new CtlError({ message: "there are no transactional keys to export, only raw keys: add --raw" })
    }
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Print keys and values as JSON lines, or the rows of a collection as JSON lines or CSV. All are read at one timestamp"
  ),
  Command.withExamples([
    { command: "ctl export --prefix city/ > cities.jsonl", description: "Export the keys that begin with city/" },
    {
      command: "ctl --data app.db export --collection users users.csv",
      description: "Export a collection for a spreadsheet"
    }
  ])
)
