/** Text files as people save them, and users' text on a terminal. */
import { expect, test } from "bun:test"
import { parseKeyText } from "../../src/keys/keyText.ts"
import { linesOfFile, TextReader, textOfFile } from "../../src/text/TextReader.ts"
import { terminalJson, terminalLine, terminalText } from "../../src/text/terminalText.ts"

// The code units of Ċ and ഊ have the bytes of LF and CR.
const lines = ["Müller\t1", "", "😀 Ċ ഊ \u0085 \ufffd", "last"]
const utf16 = (text: string) => Buffer.from(text, "utf16le")
const encodings = [
  ["utf-8", "without", (text: string) => Buffer.from(text)],
  ["utf-8", "with", (text: string) => Buffer.from(`\ufeff${text}`)],
  ["utf-16le", "without", utf16],
  ["utf-16le", "with", (text: string) => utf16(`\ufeff${text}`)],
  ["utf-16be", "with", (text: string) => utf16(`\ufeff${text}`).swap16()]
] as const

test.each(encodings)(
  "%s %s a byte order mark has the same lines with each line end, in chunks of each size",
  (encoding, _, encode) => {
    for (const end of ["\n", "\r\n", "\r"]) {
      for (const last of ["", end, `${end}\x1a`]) {
        const bytes = encode(lines.join(end) + last)
        for (let size = 1; size <= bytes.length; size++) {
          const reader = new TextReader({ encoding })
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
  ["utf-8", 2, Buffer.from("a\r\nMüller", "latin1")],
  ["utf-8", 3, Buffer.from("a\rb\r\xc3", "latin1")],
  ["utf-8", 1, utf16("a\t1")],
  ["utf-8", 1, utf16("a\t1").swap16()],
  ["utf-8", 1, utf16("\ufeffa\t1")],
  ["utf-8", 1, Bun.gzipSync("a\t1")],
  ["windows-1252", 1, utf16("\ufeffa\t1")],
  ["utf-16le", 1, utf16("\ufeffa\t1").swap16()],
  ["utf-16le", 2, utf16("\ufeffa\nb").subarray(0, -1)],
  ["utf-16le", 3, utf16("\ufeffa\r\nb\n\udc00\n")],
  ["utf-16le", 1, Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])]
])("other bytes than %s are refused in line %d, after the earlier lines (%#)", (encoding, line, bytes) => {
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new TextReader({ encoding })
    const read = () => {
      for (let at = 0; at < bytes.length; at += size) Array.from(reader.push(bytes.subarray(at, at + size)))
      Array.from(reader.end())
    }
    expect(read).toThrow(
      `line ${line}: the text is not ${encoding.toUpperCase()}; name the file's encoding with --encoding`
    )
    expect(reader.line).toBe(line - 1)
  }
})

test("a file that must be UTF-8 is refused without the advice of a flag", () => {
  expect(() => textOfFile(utf16("\ufeffa"))).toThrow("line 1: the text is not UTF-8; save the file as UTF-8")
})

test("UTF-16 is refused although its first line is valid UTF-8 without a zero", () => {
  const bytes = utf16("имя\nАда")
  for (let cut = 0; cut < bytes.length; cut++) {
    const reader = new TextReader()
    expect(() => [...reader.push(bytes.subarray(0, cut)), ...reader.push(bytes.subarray(cut))]).toThrow("not UTF-8")
  }
})

test("zeros are text after the first line, and windows-1252 is not Latin-1", () => {
  expect(linesOfFile(Buffer.from("a\nb\0\n\0c"))).toEqual(["a", "b\0", "\0c"])
  expect(linesOfFile(Uint8Array.of(0x80, 0xc5), { encoding: "windows-1252" })).toEqual(["€Å"])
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
