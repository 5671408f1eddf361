/** Reads users' text files line by line. A line can end in LF, CRLF or CR. */
import { StrictDecoder, TextError, type TextOptions } from "./StrictDecoder.ts"

/** The maximum length of a line. It is enough for the largest request, 64 MiB, written in hex. */
const lineCharsMax = 160 * 1024 * 1024

/**
 * Splits the chunks of one file into lines, without their line breaks. On invalid input, its methods yield all earlier
 * lines and then throw `TextError`.
 */
export class TextReader {
  /** The number of the line that was returned last. */
  line = 0
  private readonly decoder: StrictDecoder
  /** The start of a line whose end has not been read. */
  private unfinished = ""
  private isAfterCr = false

  constructor(options?: TextOptions) {
    this.decoder = new StrictDecoder(options)
  }

  /** Adds a chunk, and yields the lines that it completes. */
  *push(chunk: Uint8Array): Generator<string> {
    for (const text of this.decoder.push(chunk)) yield* this.split(text)
  }

  /** Ends the input. Yields the last line if the file does not end with a line break. */
  *end(): Generator<string> {
    for (const text of this.decoder.end()) yield* this.split(text)
    // Ignore a final Ctrl-Z, which the Windows command `copy a+b` appends.
    if (this.unfinished !== "" && this.unfinished !== "\x1a") yield this.takeLine()
  }

  private *split(text: string): Generator<string> {
    if (text === "") return
    const parts = text.slice(Number(this.isAfterCr && text.startsWith("\n"))).split(/\r\n|\r|\n/)
    this.isAfterCr = text.endsWith("\r")
    for (const [at, part] of parts.entries()) {
      if (at > 0) yield this.takeLine()
      this.unfinished += part
      if (this.unfinished.length > lineCharsMax) {
        throw new TextError(`line ${this.line + 1}: the line is longer than ${lineCharsMax / 1024 ** 2} MiB`)
      }
    }
  }

  private takeLine(): string {
    const text = this.unfinished
    this.unfinished = ""
    this.line++
    // Files that were joined have a byte order mark at the start of each part.
    return text.replace(/^\ufeff+/, "")
  }
}

/** The lines of a whole file. Throws TextError. */
export const linesOfFile = (bytes: Uint8Array, options?: TextOptions): Array<string> => {
  const reader = new TextReader(options)
  return [...reader.push(bytes), ...reader.end()]
}

/** The text of a whole file in UTF-8, with LF after each line. Throws TextError. */
export const textOfFile = (bytes: Uint8Array): string =>
  linesOfFile(bytes)
    .map((line) => `${line}\n`)
    .join("")
