/** Splits a CSV file into records of text, whichever delimiter and line ends a spreadsheet has chosen. */
import { valueLimits } from "@reefkv/database"
import { StrictDecoder } from "@reefkv/wire"
import { CsvError, Parser } from "csv-parse"
import { BadInput, rowTextMax } from "./FileRow.ts"

export interface CsvRecord {
  /** The line on which the record begins. */
  readonly line: number
  readonly lastLine: number
  readonly cells: ReadonlyArray<string>
  /**
   * The positions of the cells whose quotes mark them as text. Postgres writes an empty string as `""`, and NULL without
   * quotes.
   */
  readonly quoted: ReadonlyArray<number>
  readonly delimiter: string
  /** True if the header ends with CR or CRLF. Our own export never writes those line ends. */
  readonly hasOtherLineEnds: boolean
}

/**
 * The limit on a quoted cell with line breaks, which is what an unclosed quote makes of the rest of the file. It fits
 * the longest text that a value can hold, even if every character is a doubled quote.
 */
const openCellBytesMax = 2 * valueLimits.bytesMax
/** The parser may wait for more input before it looks at this many characters at the end of a piece. */
const lookaheadChars = 16
/** The delimiter is found in the header, which must end within this number of characters. */
const headerCharsMax = 2 ** 20

const lineBreak = /\r\n|\r|\n/g
const sepLine = /^"?sep=([^\r\n"])"?[,;\t]*(?:\r\n|\r|\n)/i

/**
 * Stands for the bytes that could not be decoded. The parser returns a record only after it has seen a few more
 * characters, and the record of these characters never ends.
 */
const undecoded = "\ufffd".repeat(8)

/** Yields the text of the pieces in one string. After an error, it yields the text before the error and then throws. */
const joined = function* (pieces: Iterable<string>): Generator<string> {
  let text = ""
  try {
    for (const piece of pieces) text += piece
  } catch (error) {
    yield text + undecoded
    throw error
  }
  yield text
}

interface Start {
  readonly delimiter: string
  /** True if every delimiter in the header is followed by a space. Such spaces are then not part of the cells. */
  readonly isSpaced?: boolean
  /** The text without the line `sep=`. */
  readonly text: string
  readonly line: number
}

/** The text that has been read while the header is not complete. */
interface Head {
  readonly text: string
  /** The line on which `text` begins. */
  readonly line: number
  /** The delimiter from a `sep=` line among the skipped lines. */
  readonly delimiter: string | undefined
}

/** Drops the complete lines above the header. They are not parsed, because a title need not be valid CSV. */
const withoutTitle = (head: Head, headerLine: number): Head => {
  let { delimiter, line } = head
  let skipped = 0
  // A CR at the end of a chunk may be the first half of CRLF.
  for (const found of head.text.matchAll(/\r\n|\r(?!$)|\n/g)) {
    if (line >= headerLine) break
    const end = found.index + found[0].length
    delimiter ??= sepLine.exec(head.text.slice(skipped, end).trimStart())?.[1]
    skipped = end
    line++
  }
  return { text: head.text.slice(skipped), line, delimiter }
}

/** Determines the delimiter from the header. Returns undefined if the header may continue in the next chunk. */
const startOf = (head: Head, isAll: boolean): Start | undefined => {
  const { line } = head
  if (head.delimiter !== undefined) return { delimiter: head.delimiter, text: head.text, line }
  const text = head.text.replace(/^\ufeff+/, "")
  const outsideQuotes = text.replace(/(?<=^|[,;|\s])(?:"[^"]*(?:"|$))+/g, "q")
  const [, header = "", end] = /^(?:[,;\t ]*[\r\n])*([^\r\n]*)([\r\n][\s\S])?/.exec(outsideQuotes) ?? []
  if (end === undefined && !isAll && head.text.length <= headerCharsMax) return undefined
  const [stating, stated] = sepLine.exec(text) ?? []
  if (stating !== undefined && stated !== undefined)
    return { delimiter: stated, text: text.slice(stating.length), line: line + 1 }
  const usual = [",", ";", "\t"].filter((one) => header.includes(one))
  const [delimiter = header.includes("|") ? "|" : ",", other] = usual
  const [, ...later] = header.split(delimiter)
  const isSpaced = delimiter !== "\t" && later.length > 0 && later.every((name) => name.startsWith(" "))
  if (other === undefined) return { delimiter, isSpaced, text, line }
  const both = usual.map((one) => JSON.stringify(one)).join(" and ")
  throw new BadInput(
    `the header has ${both}, so the delimiter is ambiguous. State it in a first line such as sep=;`,
    line
  )
}

const strayQuote =
  'a cell that begins with a quote must be in quotes as a whole, with its own quotes doubled: "a 5"" disk"'
const problems = new Map([
  ["CSV_QUOTE_NOT_CLOSED", "a quote is opened and never closed"],
  ["CSV_MAX_RECORD_SIZE", `the row is longer than ${rowTextMax / 2 ** 20} MiB, or a quote is never closed`]
])

/**
 * Returns the positions of the cells that are quoted in `raw`, the text of the record. A quote inside a cell is
 * ordinary text, as in `5" disk`. Returns undefined if a cell begins with a quote but is not quoted as a whole. The
 * parser accepts such a cell, but we reject it because a missing quote would join two rows.
 */
const quotedIn = (raw: string, cells: ReadonlyArray<string>, isSpaced: boolean): Array<number> | undefined => {
  const quoted: Array<number> = []
  let rest = raw
  for (const [at, cell] of raw.includes('"') ? cells.entries() : []) {
    if (isSpaced) rest = rest.trimStart()
    const isQuoted = rest.startsWith('"')
    const written = isQuoted ? `"${cell.replaceAll('"', '""')}"` : cell
    if (isQuoted ? !rest.startsWith(written) : /^(\s+|=)"/.test(cell)) return undefined
    if (isQuoted) quoted.push(at)
    rest = rest.slice(written.length + 1)
  }
  return quoted
}

/**
 * Measures a quoted cell that spans many pieces of text. The parser limits only whole records, and takes several times
 * that limit in memory before it gives up.
 */
class OpenCell {
  /** A lower bound of the cell's size, or 0 if no cell is known to be open. */
  bytes = 0
  /** A quote at the end of the last piece, which may be the first half of a doubled quote. */
  private lastQuote = ""

  /** Call it after the parser has taken the piece. */
  add(piece: string, hasEndedRecord: boolean): void {
    // A line break that has ended no record is inside quotes.
    const start = hasEndedRecord ? -1 : this.bytes > 0 ? 0 : piece.slice(0, -lookaheadChars).search(lineBreak)
    const inside = start < 0 ? "" : this.lastQuote + piece.slice(start)
    const unpaired = inside.replaceAll('""', "q")
    const isOpen = start >= 0 && !unpaired.slice(0, -1).includes('"')
    this.bytes = isOpen ? this.bytes + Buffer.byteLength(piece.slice(start)) : 0
    this.lastQuote = isOpen && unpaired.endsWith('"') ? '"' : ""
  }
}

/**
 * Returns a function that takes the next piece of text, or undefined at the end, and yields its records. On a parse
 * error it first yields the good records and then throws.
 */
const makeSplitter = ({ delimiter, isSpaced = false, line: first }: Start) => {
  let line = first
  // If the whole header is quoted, the writer quotes every text cell, even a missing one. Then `""` does not mean an
  // empty string.
  let quotesAll: boolean | undefined
  let hasOtherLineEnds: boolean | undefined
  const records: Array<CsvRecord> = []
  const parser = new Parser({
    delimiter,
    record_delimiter: ["\r\n", "\n", "\r"],
    ltrim: isSpaced,
    raw: true,
    relax_quotes: true,
    relax_column_count: true,
    max_record_size: rowTextMax,
    // Collect the records here, because the stream drops its buffered records when an error occurs.
    on_record: (parsed: unknown) => {
      // The library's types do not reflect the `raw` option.
      const { raw, record: cells } = parsed as { raw: string; record: Array<string> }
      const quoted = quotedIn(raw, cells, isSpaced)
      if (quoted === undefined) throw new BadInput(strayQuote, line)
      const lastLine = cells.reduce((sum, cell) => sum + (cell.match(lineBreak)?.length ?? 0), line)
      // Skip empty records, and the Ctrl-Z with which some Windows programs end a file.
      if (cells.some((cell) => cell.trim() !== "" && cell !== "\x1a")) {
        quotesAll ??= quoted.length === cells.length
        hasOtherLineEnds ??= /\r\n?$/.test(raw)
        records.push({ line, lastLine, cells, quoted: quotesAll ? [] : quoted, delimiter, hasOtherLineEnds })
      }
      line = lastLine + 1
      return null
    }
  })
  const failing = new Promise<Error>((resolve) => parser.on("error", resolve))
  const openCell = new OpenCell()
  return async function* (text: string | undefined): AsyncGenerator<CsvRecord> {
    const lineBefore = line
    const failure = await new Promise<unknown>((resolve) =>
      text === undefined ? parser.end(resolve) : parser.write(text, resolve)
    )
    yield* records.splice(0)
    openCell.add(text ?? "", line > lineBefore)
    if (openCell.bytes > openCellBytesMax) {
      throw new BadInput(`a quote is opened and not closed within ${openCellBytesMax / 2 ** 20} MiB`, line)
    }
    if (!failure) return
    const error = await failing
    throw error instanceof CsvError ? new BadInput(problems.get(error.code) ?? error.message, line) : error
  }
}

/**
 * Leaves out the lines before `headerLine`, and the records that have only empty cells. Without `delimiter`, the file
 * shows the delimiter.
 */
export const csvRecords = async function* (
  chunks: AsyncIterable<Uint8Array>,
  encoding: string,
  headerLine = 1,
  delimiter?: string
): AsyncGenerator<CsvRecord> {
  let head: Head = { text: "", line: 1, delimiter }
  let split: ReturnType<typeof makeSplitter> | undefined
  const take = async function* (text: string, { isLast }: { readonly isLast: boolean }) {
    if (split !== undefined) yield* split(text)
    else {
      head = withoutTitle({ ...head, text: head.text + text }, headerLine)
      if (head.line < headerLine) return
      const start = startOf(head, isLast)
      if (start === undefined) return
      split = makeSplitter(start)
      yield* split(start.text)
    }
    if (isLast) yield* split(undefined)
  }
  const decoder = new StrictDecoder({ encoding })
  for await (const chunk of chunks) {
    for (const text of joined(decoder.push(chunk))) yield* take(text, { isLast: false })
  }
  for (const text of joined(decoder.end())) yield* take(text, { isLast: false })
  yield* take("", { isLast: true })
}
