/** Flags and helpers that `export --collection` and `import --collection` share. */

import { extname } from "node:path"
import { KvError } from "@reefkv/client"
import { textFlag } from "@reefkv/node"
import { messageOf, terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { clients, refuseHalfRestored } from "../client.ts"
import { openDirectory } from "../directory.ts"
import { root } from "../root.ts"
import { toolStore } from "../toolStore.ts"
import type { RowStore } from "../transfer/options.ts"
import { usageError } from "../unusedFlags.ts"

export const collectionFlags = {
  collection: textFlag("collection").pipe(
    Flag.withDescription("Use the rows of this collection instead of keys and values as bytes"),
    Flag.optional
  ),
  format: Flag.Literals("format", ["jsonl", "csv"]).pipe(
    Flag.withDescription("The format of the rows. The default follows the file's extension, and is jsonl for a pipe"),
    Flag.optional
  ),
  definition: textFlag("definition").pipe(
    Flag.withDescription(
      "A module of your program that exports the collection, for its schema and migrations. ctl imports the module, which runs its code"
    ),
    Flag.optional
  )
}

export interface CollectionFlags {
  readonly format: Option.Option<"jsonl" | "csv">
  readonly definition: Option.Option<string>
}

const formats = new Map<string, "jsonl" | "csv">([
  [".jsonl", "jsonl"],
  [".ndjson", "jsonl"],
  [".json", "jsonl"],
  [".csv", "csv"],
  [".tsv", "csv"]
])

export const extensionOf = (file: string): string => extname(file).toLowerCase()

/** `file` is undefined for standard input or output. */
export const formatOf = (file: string | undefined, { format }: CollectionFlags) => {
  const found = Option.getOrElse(format, () => (file === undefined ? "jsonl" : formats.get(extensionOf(file))))
  return found === undefined
    ? Effect.fail(usageError(`${file}: the name does not show the format. Add --format jsonl or --format csv`))
    : Effect.succeed(found)
}

export const failureOf = (error: unknown, message = messageOf(error)): CtlError =>
  new CtlError({
    message: terminalLine(message),
    ...(error instanceof KvError && (error.reason === "unavailable" || error.reason === "deadline")
      ? { reason: "unavailable" }
      : {})
  })

export const openRowStore = Effect.fnUntraced(function* (options: { readonly mayCreate: boolean }) {
  const { data } = yield* root
  const both = yield* Option.isSome(data) ? Effect.tap(openDirectory(data.value, options), refuseHalfRestored) : clients
  const rowStore: RowStore = { store: toolStore(both), isEmbedded: Option.isSome(data) }
  return { reads: both.txn.snapshot(), rowStore }
})
