/**
 * Text of users and of other servers, made safe for a terminal or a log. Control characters could move the cursor, clear the
 * screen or set the clipboard, and those for the direction of writing could reorder a line. They are written as `\xHH` for each
 * byte, which `parseKeyText` reads. Applying a function twice changes nothing more.
 */

const unsafe = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu
const encoder = new TextEncoder()
const named: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" }

const escaped = (letter: string): string =>
  named[letter] ?? Array.from(encoder.encode(letter), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("")

/** For a part of one line, such as a cell of a table: line breaks and tabs are escaped too. */
export const terminalLine = (text: string): string => text.replace(unsafe, escaped)

/** Keeps tabs, LF and CRLF. */
export const terminalText = (text: string): string =>
  text.replace(unsafe, (letter, at: number) =>
    letter === "\n" || letter === "\t" || (letter === "\r" && text[at + 1] === "\n") ? letter : escaped(letter)
  )

/** The same JSON value. `JSON.stringify` escapes only the control characters below the space. */
export const terminalJson = (json: string): string =>
  json.replace(unsafe, (letter) => (letter < " " ? letter : `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`))
