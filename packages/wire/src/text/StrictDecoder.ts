/**
 * Turns the bytes of a user's file into text. The encoding is UTF-8 unless the user names another. It is never guessed,
 * because a wrong guess could decode different keys to the same text.
 */

/** The message is a sentence for the user, without the name of the file. */
export class TextError extends Error {
  override readonly name = "TextError"
}

export interface TextOptions {
  /** The value of `--encoding`, a label of TextDecoder. Leave it out if the file must be UTF-8. */
  readonly encoding?: string
}

const lf = 0x0a
const cr = 0x0d
const lineBreak = /\r\n|\r|\n/g
/** What UTF-16 becomes in an encoding that accepts its bytes: zeros, or a byte order mark with swapped bytes. */
const notText = /\0|^\ufffe/

/** The end of the line that begins at `start`. In UTF-16LE, a zero byte completes the line break. */
const lineEndIn = (bytes: Uint8Array, start: number): number => {
  if (start === 0 && bytes[0] === 0) return 1
  let at = start
  while (at < bytes.length && bytes[at] !== lf && bytes[at] !== cr) at++
  return at + (bytes[at + 1] === 0 ? 2 : 1)
}

/**
 * Decodes the chunks of one file, and drops its byte order mark. On invalid input, its methods yield the text of all
 * earlier lines, and then throw `TextError`.
 */
export class StrictDecoder {
  private readonly decoder: InstanceType<typeof TextDecoder>
  private readonly remedy: string
  private line = 1
  private lastChar = ""
  /**
   * The first line that is not blank. UTF-16 has a zero in that line or right after its line break. Later zeros are
   * text, because exported values can contain them.
   */
  private firstLine: number | undefined

  constructor({ encoding }: TextOptions = {}) {
    // Bun's types list fewer labels than its decoder accepts.
    this.decoder = new TextDecoder(encoding as ConstructorParameters<typeof TextDecoder>[0], { fatal: true })
    this.remedy =
      encoding === undefined
        ? "save the file as UTF-8"
        : "name the file's encoding with --encoding, such as utf-16le or windows-1252, or save it as plain text in UTF-8"
  }

  /** Decodes line by line, because the error of a TextDecoder has no position. */
  *push(chunk: Uint8Array): Generator<string> {
    for (let start = 0; start < chunk.length;) {
      const end = lineEndIn(chunk, start)
      yield this.decode(chunk.subarray(start, end))
      start = end
    }
  }

  *end(): Generator<string> {
    yield this.decode(undefined)
  }

  private decode(bytes: Uint8Array | undefined): string {
    let text: string
    try {
      text = this.decoder.decode(bytes, { stream: bytes !== undefined })
    } catch (cause) {
      throw this.refusal(cause)
    }
    if (text === "") return text
    if ((this.firstLine ?? this.line) === this.line) {
      if (notText.test(text)) throw this.refusal()
      if (text.trim() !== "") this.firstLine = this.line
    } else if (this.line - 1 === this.firstLine && /^[\r\n]\0/.test(this.lastChar + text[0])) throw this.refusal()
    this.line += (text.match(lineBreak)?.length ?? 0) - Number(this.lastChar === "\r" && text.startsWith("\n"))
    this.lastChar = text.slice(-1)
    return text
  }

  private refusal(cause?: unknown): TextError {
    const name = this.decoder.encoding.toUpperCase()
    return new TextError(`line ${this.line}: the text is not ${name}; ${this.remedy}`, { cause })
  }
}
