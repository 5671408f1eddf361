/** Reads JSON Lines, in which each line is the object of one row. */

import { isFields } from "@reefkv/database"
import { TextReader } from "@reefkv/wire"
import { BadInput, type Destination, type Entry, type FileRow } from "./FileRow.ts"
import { jsonRow } from "./jsonRow.ts"
import type { ImportOptions } from "./options.ts"
import { LongInteger } from "./scalars.ts"
import { parseJson } from "./taggedJson.ts"

export const readJsonLines = async function* (
  chunks: AsyncIterable<Uint8Array>,
  to: Destination,
  options: ImportOptions
): AsyncGenerator<Entry> {
  const reader = new TextReader({ encoding: options.encoding })
  const entriesOf = function* (lines: Iterable<string>): Generator<Entry> {
    for (const text of lines) {
      if (text.trim() !== "") yield { line: reader.line, chars: text.length, read: () => rowOf(text, to, options) }
    }
  }
  for await (const chunk of chunks) yield* entriesOf(reader.push(chunk))
  yield* entriesOf(reader.end())
}

const rowOf = (text: string, to: Destination, options: ImportOptions): FileRow => {
  const json = /^\s*(\[|\{\s*$)/.test(text) ? undefined : parseJson(text)
  if (!isFields(json) || json instanceof LongInteger) {
    throw new BadInput(
      "each line must be one whole JSON object, unless the file is one array of objects. `jq -c .` puts each object on one line, and `jq .data` takes the array out of a field named data"
    )
  }
  return jsonRow(json, to, options)
}
