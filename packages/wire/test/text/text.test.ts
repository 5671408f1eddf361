/** Text files as people save them, and users' text on a terminal. */
import { expect, test } from "bun:test"
import {
  linesOfFile,
  parseKeyText,
  TextReader,
  terminalJson,
  terminalLine,
  terminalText,
  textOfFile
} from "../../src/index.ts"

// The code units of Ċ and ഊ have the bytes of LF and CR.
const lines = ["Müller\t1", "", "😀 Ċ ഊ \u0085 \ufffd", "last"]
const utf16 = (text: string) => Buffer.from(text, "utf16le")
const encodings = {
  "UTF-8": (text: string) => Buffer.from(text),
  "UTF-8 with a byte order mark": (text: string) => Buffer.from(`\ufeff${text}`),
  "UTF-16LE": (text: string) => utf16(`\ufeff${text}`),
  "UTF-16BE": (text: string) => utf16(`\ufeff${text}`).swap16()
}

test.each(Object.entries(encodings))(
  "%s has the same lines with each line end, in chunks of each size",
  (_, encode) => {
    for (const end of ["\n", "\r\n", "\r"]) {
      for (const last of ["", end, `${end}\x1a`]) {
        const bytes = encode(lines.join(end) + last)
        for (let size = 1; size <= bytes.length; size++) {
          const reader = new TextReader()
          const found = []
          for (let at = 0; at < bytes.length; at += size) found.push(...reader.push(bytes.subarray(at, at + size)))
          expect([...found, ...reader.end()]).toEqual(lines)
        }
      }
    }
  }
)

test("short files, mixed line ends, and files that were joined", () => {
  expect(linesOfFile(Buffer.from(""))).toEqual([])
  expect(linesOfFile(Buffer.from("a"))).toEqual(["a"])
  expect(textOfFile(Buffer.from("\ufeffa\r\n\n\ufeffb\rc\nd"))).toBe("a\n\nb\nc\nd\n")
})

test.each([
  ["line 2: the text is not UTF-8 at column 2; save it as UTF-8", Buffer.from("a\r\nMüller", "latin1")],
  ["line 1: the text looks like UTF-16 without a byte order mark", utf16("a\t1")],
  ["line 2: the text is not valid UTF-16", utf16("\ufeffa\nb").subarray(0, -1)],
  ["line 1: the text is not valid UTF-16", utf16("\ufeffa\ud800\n")],
  ["the file is UTF-32", Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])],
  ["compressed with gzip", Bun.gzipSync("a\t1")],
  ["a zip archive or a workbook", Buffer.from("PK\x03\x04")]
])("refused: %s", (message, bytes) => {
  expect(() => linesOfFile(bytes)).toThrow(message)
})

test("control characters and those for the direction of writing are escaped, in a form that is read as the same key", () => {
  const text = "a\x1b[2J\x07\x7f\x9b\u202e\r😀é\t\r\n"
  expect(terminalText(text)).toBe("a\\x1b[2J\\x07\\x7f\\xc2\\x9b\\xe2\\x80\\xae\\r😀é\t\r\n")
  expect(terminalLine(text)).toEndWith("é\\t\\r\\n")
  expect(Buffer.from(parseKeyText(terminalLine(text))).toString()).toBe(text)
  const json = terminalJson(JSON.stringify({ text }, null, 1))
  expect(json).toBe('{\n "text": "a\\u001b[2J\\u0007\\u007f\\u009b\\u202e\\r😀é\\t\\r\\n"\n}')
  expect(JSON.parse(json)).toEqual({ text })
})

test("a short first line is returned before more is read", () => {
  expect([...new TextReader().push(Buffer.from("gc\n"))]).toEqual(["gc"])
})
