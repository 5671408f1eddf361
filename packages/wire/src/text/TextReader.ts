/**
 * Reads users' text files in the forms that editors, shells and spreadsheets save: UTF-8, or UTF-16 with a byte order
 * mark, with lines that end in LF, CRLF or CR. Any other input is refused with the line number and the cause, because a
 * wrongly guessed encoding could decode different keys to the same text.
 */
import { concatBytes, startsWith } from "../keys/bytes.ts"
import { textOf } from "../keys/keyText.ts"

/** The message is a sentence for the user, without the name of the file. */
export class TextError extends Error {
  override readonly name = "TextError"
}

export interface TextOptions {
  /**
   * Returns true if the given line (counted from 1) may contain invalid UTF-8, which is then read as U+FFFD. It is
   * meant for the comment lines of a format.
   */
  readonly mayBeInvalid?: (line: number) => boolean
}

/** The maximum length of a line. It is enough for the largest request, 64 MiB, written in hex. */
const LINE_BYTES_MAX = 160 * 1024 * 1024

type Encoding = "utf-8" | "utf-16le" | "utf-16be"

const lf = 0x0a
const cr = 0x0d
/** The number of bytes at the start of a file that are needed to recognise its encoding. */
const headBytes = 4
const lenient = new TextDecoder("utf-8", { ignoreBOM: true })

const saveAsUtf8 = "save it as UTF-8"
const refusedHeads: ReadonlyArray<readonly [head: ReadonlyArray<number>, problem: string]> = [
  [[0xff, 0xfe, 0, 0], `the file is UTF-32; ${saveAsUtf8}`],
  [[0, 0, 0xfe, 0xff], `the file is UTF-32; ${saveAsUtf8}`],
  [[0x1f, 0x8b], "the file is compressed with gzip; unpack it"],
  [[0x28, 0xb5, 0x2f, 0xfd], "the file is compressed with zstd; unpack it"],
  [[0x50, 0x4b, 3, 4], "the file is a zip archive or a workbook; unpack it, or save it as text in UTF-8"]
]

const encodingOf = (head: Uint8Array): Encoding => {
  const refused = refusedHeads.find(([bytes]) => startsWith(head, Uint8Array.from(bytes)))
  if (refused !== undefined) throw new TextError(refused[1])
  if (head[0] === 0xff && head[1] === 0xfe) return "utf-16le"
  if (head[0] === 0xfe && head[1] === 0xff) return "utf-16be"
  const zeros = Array.from(head.subarray(0, headBytes), (byte) => (byte === 0 ? "0" : "x")).join("")
  if (zeros === "x0x0" || zeros === "0x0x") {
    throw new TextError(`line 1: the text looks like UTF-16 without a byte order mark; ${saveAsUtf8}`)
  }
  return "utf-8"
}

/**
 * Decodes UTF-16. Returns undefined if a code unit or a surrogate pair is incomplete. Big-endian input is byte-swapped
 * first, because not every runtime has a decoder for it.
 */
const utf16Of = (bytes: Uint8Array, encoding: Encoding): string | undefined => {
  if (bytes.length % 2 !== 0) return undefined
  const little = encoding === "utf-16le" ? bytes : bytes.map((_, at) => bytes[at ^ 1]!)
  try {
    return new TextDecoder("utf-16le", { fatal: true, ignoreBOM: true }).decode(little)
  } catch {
    return undefined
  }
}

/**
 * Splits the chunks of one file into lines, without their line breaks. On invalid input, its methods yield all earlier
 * lines and then throw `TextError`.
 */
export class TextReader {
  /** The number of the line that was returned last. */
  line = 0
  private readonly options: TextOptions
  private encoding: Encoding | undefined
  /** Bytes that cannot be processed yet: either too few to recognise the encoding, or half of a code unit. */
  private unread: Uint8Array = new Uint8Array()
  /** The parts of a line whose end has not been read. */
  private parts: Array<Uint8Array> = []
  private partBytes = 0
  private isAfterCr = false

  constructor(options: TextOptions = {}) {
    this.options = options
  }

  /** Adds a chunk, and yields the lines that it completes. The caller must not modify the chunk afterwards. */
  *push(chunk: Uint8Array): Generator<string> {
    this.unread = this.unread.length === 0 ? chunk : concatBytes(this.unread, chunk)
    // A complete first line is processed even if it is shorter than `headBytes`, because the writer of a pipe may be
    // waiting for the response to it.
    if (this.encoding !== undefined || this.unread.length >= headBytes || this.unread.includes(lf)) yield* this.split()
  }

  /** Ends the input. Yields the last line if the file does not end with a line break. */
  *end(): Generator<string> {
    yield* this.split()
    this.keep(this.unread)
    if (this.partBytes === 0) return
    const last = this.takeLine()
    // Ignore a final Ctrl-Z, which the Windows command `copy a+b` appends.
    if (last !== "\x1a") yield last
  }

  private *split(): Generator<string> {
    const bytes = this.unread
    this.encoding ??= encodingOf(bytes)
    const unitBytes = this.encoding === "utf-8" ? 1 : 2
    const low = this.encoding === "utf-16be" ? 1 : 0
    const end = bytes.length - (bytes.length % unitBytes)
    this.unread = bytes.subarray(end)
    let start = 0
    for (let at = 0; at < end; at += unitBytes) {
      const unit = bytes[at + low]
      if ((unit !== lf && unit !== cr) || (unitBytes === 2 && bytes[at + 1 - low] !== 0)) continue
      this.keep(bytes.subarray(start, at))
      start = at + unitBytes
      const isEndOfCrlf = unit === lf && this.isAfterCr && this.partBytes === 0
      this.isAfterCr = unit === cr
      if (!isEndOfCrlf) yield this.takeLine()
    }
    this.keep(bytes.subarray(start, end))
  }

  private keep(part: Uint8Array): void {
    if (part.length === 0) return
    this.parts.push(part)
    this.partBytes += part.length
    if (this.partBytes > LINE_BYTES_MAX) {
      throw new TextError(`line ${this.line + 1}: the line is longer than ${LINE_BYTES_MAX / 1024 ** 2} MiB`)
    }
  }

  private takeLine(): string {
    const bytes = this.parts.length === 1 ? this.parts[0]! : Buffer.concat(this.parts, this.partBytes)
    this.parts = []
    this.partBytes = 0
    this.line++
    const text = this.decode(bytes)
    // Files that were joined have a byte order mark at the start of each part.
    return text.startsWith("\ufeff") ? text.replace(/^\ufeff+/, "") : text
  }

  private decode(bytes: Uint8Array): string {
    const { encoding = "utf-8", line, options } = this
    const text = encoding === "utf-8" ? textOf(bytes) : utf16Of(bytes, encoding)
    if (text !== undefined) return text
    if (encoding !== "utf-8") throw new TextError(`line ${line}: the text is not valid UTF-16; ${saveAsUtf8}`)
    const readable = lenient.decode(bytes)
    if (options.mayBeInvalid?.(line) === true) return readable
    throw new TextError(
      `line ${line}: the text is not UTF-8 at column ${readable.indexOf("\ufffd") + 1}; ${saveAsUtf8}`
    )
  }
}

/** The lines of a whole file. Throws TextError. */
export const linesOfFile = (bytes: Uint8Array, options?: TextOptions): Array<string> => {
  const reader = new TextReader(options)
  return [...reader.push(bytes), ...reader.end()]
}

/** The text of a whole file, with LF after each line. Throws TextError. */
export const textOfFile = (bytes: Uint8Array, options?: TextOptions): string =>
  linesOfFile(bytes, options)
    .map((line) => `${line}\n`)
    .join("")
