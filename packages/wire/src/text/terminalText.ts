/**
 * Escapes text from users and other servers so that it is safe to print to a terminal or a log. Control characters
 * could move the cursor, clear the screen or set the clipboard, and bidirectional control characters could reorder a
 * line. Each byte of such a character is written as `\xHH`, which `parseKeyText` can read back. All functions here are
 * idempotent.
 */

const unsafe = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu
const encoder = new TextEncoder()
const named: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" }

const escaped = (letter: string): string =>
  named[letter] ?? Array.from(encoder.encode(letter), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("")

/** Escapes text that must stay on one line, such as a table cell. Line breaks and tabs are escaped too. */
export const terminalLine = (text: string): string => text.replace(unsafe, escaped)

/** Escapes text that may have several lines. Tabs, LF and CRLF are kept. */
export const terminalText = (text: string): string =>
  text.replace(unsafe, (letter, at: number) =>
    letter === "\n" || letter === "\t" || (letter === "\r" && text[at + 1] === "\n") ? letter : escaped(letter)
  )

/**
 * Escapes the unsafe characters in JSON text without changing its value. This is needed because `JSON.stringify`
 * escapes only the control characters below U+0020.
 */
export const terminalJson = (json: string): string =>
  json.replace(unsafe, (letter) => (letter < " " ? letter : `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`))
