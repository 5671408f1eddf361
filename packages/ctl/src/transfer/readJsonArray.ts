/**
 * Reads a JSON array of rows, or several consecutive arrays, with the memory of one row. The streaming tokenizer checks the
 * syntax and finds where each row ends. The text of the row is then parsed like a line of JSON Lines, so both formats
 * give the same values.
 */

import { messageOf, StrictDecoder } from "@reefkv/wire"
import { getManyValues, type Many, none } from "stream-chain/defs.js"
import { jsonParser, type Token } from "stream-json/core/parser.js"
import { BadInput, type Destination, type Entry, rowTextMax } from "./FileRow.ts"
import { jsonRow } from "./jsonRow.ts"
import type { ImportOptions } from "./options.ts"
import { jsonDepthMax, parseJson, tooDeep } from "./taggedJson.ts"

/** The depth of the tokens between two rows. */
const inArray = 1

class RowSplitter {
  /** The number of rows that have ended. */
  rows = 0
  // The library's type omits `none`, which marks the end of the input.
  private readonly tokenize = jsonParser({
    packValues: false,
    jsonStreaming: true,
    maxDepth: inArray + jsonDepthMax
  }) as (piece: string | typeof none) => Many<Token> | typeof none
  private depth = 0
  /** The text of the row that has begun. */
  private text = ""
  private line = 1
  private isAfterCr = false;

  /** Takes a line or a part of a line, and yields the texts of the rows that end in it. */
  *push(text: string): Generator<string> {
    // Cut after each closing brace. A row then ends only at the end of a piece, and an error discards no token of an
    // earlier row.
    for (let start = 0; start < text.length;) {
      const end = text.indexOf("}", start) + 1 || text.length
      const row = this.take(text.slice(start, end))
      if (row !== undefined) yield row
      start = end
    }
    if (/[\r\n]$/.test(text) && !(this.isAfterCr && text === "\n")) this.line++
    if (text !== "") this.isAfterCr = text.endsWith("\r")
  }

  end(): void {
    if (this.depth > 0) throw this.refusal("the file ends before the array is closed, so it may be incomplete")
    this.tokensOf(none)
  }

  private take(piece: string): string | undefined {
    const wasInRow = this.depth > inArray
    let isOfRow = wasInRow
    for (const { name } of this.tokensOf(piece)) {
      if (name === "endObject" || name === "endArray") this.depth--
      else if (this.depth === 0 && name !== "startArray")
        throw this.refusal(`line ${this.line} has text after the end of the array`)
      else if (this.depth === inArray && name !== "startObject")
        throw this.refusal("each element of the array must be a JSON object")
      else if (name === "startObject" || name === "startArray") this.depth++
      isOfRow ||= this.depth > inArray
    }
    if (!isOfRow) return undefined
    this.text = wasInRow ? this.text + piece : piece.slice(piece.indexOf("{"))
    if (this.text.length > rowTextMax) throw this.refusal(`the row is longer than ${rowTextMax / 2 ** 20} MiB`)
    if (this.depth > inArray) return undefined
    this.rows++
    return this.text
  }

  private tokensOf(piece: string | typeof none): ReadonlyArray<Token> {
    try {
      const tokens = this.tokenize(piece)
      return tokens === none ? [] : getManyValues(tokens)
    } catch (error) {
      // The tokenizer holds no values, so the depth is its only limit.
      throw this.refusal(
        error instanceof RangeError ? tooDeep : `invalid JSON near line ${this.line} (${messageOf(error)})`
      )
    }
  }

  private refusal(problem: string): BadInput {
    return new BadInput(problem, this.rows + 1)
  }
}

export const readJsonArray = async function* (
  chunks: AsyncIterable<Uint8Array>,
  to: Destination,
  options: ImportOptions
): AsyncGenerator<Entry> {
  const decoder = new StrictDecoder({ encoding: options.encoding })
  const splitter = new RowSplitter()
  const entriesOf = function* (pieces: Iterable<string>): Generator<Entry> {
    for (const piece of pieces) {
      for (const text of splitter.push(piece)) {
        // The cast is safe because the splitter yields only objects.
        const read = () => jsonRow(parseJson(text) as Record<string, unknown>, to, options)
        yield { line: splitter.rows, chars: text.length, read }
      }
    }
  }
  for await (const chunk of chunks) yield* entriesOf(decoder.push(chunk))
  yield* entriesOf(decoder.end())
  splitter.end()
}
