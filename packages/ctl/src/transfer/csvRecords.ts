/** Splits a CSV file into records of text, whichever encoding, delimiter and line ends a spreadsheet has chosen. */
import { TextError, TextReader } from "@reefkv/wire"
import { CsvError, Parser } from "csv-parse"
import { BadInput } from "./FileRow.ts"

export interface CsvRecord {
  /** The line on which it begins. */
  readonly line: number
  readonly lastLine: number
  readonly cells: ReadonlyArray<string>
  /** The positions of the cells that are `""`. Postgres writes an empty text so, and NULL without quotes. */
  readonly emptyTexts: ReadonlyArray<number>
  readonly delimiter: string
  /** The header ends with CR or CRLF, which an export does not write. */
  readonly hasOtherLineEnds: boolean
}

/** Holds the largest row as text. Without a bound, a quote that is never closed would take the rest of the file. */
const recordBytesMax = 64 * 2 ** 20
/** The delimiter is found in the header, which must end within this number of characters. */
const headerCharsMax = 2 ** 20

const lineBreak = /\r\n|\r|\n/g
const sepLine = /^"?sep=([^\r\n"])"?[,;\t]*(?:\r\n|\r|\n)/i

interface Text {
  readonly text: string
  /** The text is right only before this line. */
  readonly bad?: { readonly line: number; readonly error: TextError }
}

/** TextReader refuses what is not UTF-8 or UTF-16, with the line. It drops the line ends, which a quoted cell must keep. */
const textOf = async function* (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Text> {
  const checker = new TextReader()
  const checked = (lines: Iterable<string>): Pick<Text, "bad"> => {
    try {
      Array.from(lines)
      return {}
    } catch (error) {
      if (!(error instanceof TextError) || checker.line <= 1) throw error
      return { bad: { line: checker.line, error } }
    }
  }
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let isBigEndian = false
  let unread = Buffer.alloc(0)
  for await (const chunk of chunks) {
    const check = checked(checker.push(chunk))
    const bytes = Buffer.concat([unread, chunk])
    const ready = bytes.subarray(0, bytes.length - (bytes.length % 2))
    unread = bytes.subarray(ready.length)
    if (decoder === undefined && ready.length > 0) {
      isBigEndian = ready.readUInt16BE() === 0xfeff
      decoder = new TextDecoder(isBigEndian || ready.readUInt16LE() === 0xfeff ? "utf-16le" : "utf-8")
    }
    yield { text: decoder?.decode(isBigEndian ? ready.swap16() : ready, { stream: true }) ?? "", ...check }
  }
  yield { text: (decoder ?? new TextDecoder()).decode(unread), ...checked(checker.end()) }
}

interface Start {
  readonly delimiter: string
  /** Each delimiter of the header is followed by a space, so such spaces are no part of the cells. */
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
  /** The delimiter of a skipped line `sep=`. */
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

/** Undefined if the header may go on in the next chunk. */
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
  ["CSV_MAX_RECORD_SIZE", `the row is longer than ${recordBytesMax / 2 ** 20} MiB, or a quote is never closed`]
])

/**
 * The positions of the cells that are in quotes in `raw`, the text of their record. A quote within a cell is text, as in `5" disk`.
 * Undefined if a cell only begins like a quoted one: the parser lets that pass too, but a lost quote would join two rows.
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

/** Returns a function that takes the next text, or undefined at the end. It throws after the last good record. */
const makeSplitter = ({ delimiter, isSpaced = false, line: first }: Start) => {
  let line = first
  // A program that puts the whole header in quotes does so with each text, also with a missing one.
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
    max_record_size: recordBytesMax,
    // The stream drops the records in its buffer at an error, so they are taken here.
    on_record: (parsed: unknown) => {
      // The library's types do not follow the option `raw`.
      const { raw, record: cells } = parsed as { raw: string; record: Array<string> }
      const quoted = quotedIn(raw, cells, isSpaced)
      if (quoted === undefined) throw new BadInput(strayQuote, line)
      const lastLine = cells.reduce((sum, cell) => sum + (cell.match(lineBreak)?.length ?? 0), line)
      // Ctrl-Z ends the files of some programs for Windows.
      if (cells.some((cell) => cell.trim() !== "" && cell !== "\x1a")) {
        quotesAll ??= quoted.length === cells.length
        const emptyTexts = quotesAll ? [] : quoted.filter((at) => cells[at] === "")
        hasOtherLineEnds ??= /\r\n?$/.test(raw)
        records.push({ line, lastLine, cells, emptyTexts, delimiter, hasOtherLineEnds })
      }
      line = lastLine + 1
      return null
    }
  })
  const failing = new Promise<Error>((resolve) => parser.on("error", resolve))
  return async function* (text: string | undefined): AsyncGenerator<CsvRecord> {
    const failure = await new Promise<unknown>((resolve) =>
      text === undefined ? parser.end(resolve) : parser.write(text, resolve)
    )
    yield* records.splice(0)
    if (!failure) return
    const error = await failing
    throw error instanceof CsvError ? new BadInput(problems.get(error.code) ?? error.message, line) : error
  }
}

/** Leaves out the lines before `headerLine`, and the records that have only empty cells. */
export const csvRecords = async function* (
  chunks: AsyncIterable<Uint8Array>,
  headerLine = 1
): AsyncGenerator<CsvRecord> {
  let head: Head = { text: "", line: 1, delimiter: undefined }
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
  for await (const { bad, text } of textOf(chunks)) {
    for await (const record of take(text, { isLast: false })) {
      if (bad !== undefined && record.lastLine >= bad.line) break
      yield record
    }
    if (bad !== undefined) throw bad.error
  }
  yield* take("", { isLast: true })
}
