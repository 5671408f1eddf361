import { expect, test } from "bun:test"
import { crc32 as crc32InBrowsers, crc32In as crc32InByTable } from "../../src/checksum/browser.ts"
import { crc32, crc32In } from "../../src/checksum/crc32.ts"

// After this many bytes `crc32` uses zlib, which the tests below are about.
crc32(new Uint8Array(1024 * 1024))

const text = (value: string): Uint8Array => new TextEncoder().encode(value)

test("the check value of the catalogue, whole and in pieces", () => {
  expect(crc32(text("123456789"))).toBe(0xcbf43926)
  expect(crc32(text("6789"), crc32(text("12345")))).toBe(0xcbf43926)
})

test("no bytes leave the sum as it is", () => {
  expect(crc32(new Uint8Array(0), 0x12345678)).toBe(0x12345678)
})

test("short bytes have the sums of zlib, which gets them behind a long head", () => {
  const bytes = Uint8Array.from({ length: 400 }, (_, i) => (i * i * 7 + 131) % 256)
  const head = crc32(bytes.subarray(0, 200))
  for (let end = 200; end <= bytes.length; end++)
    expect(crc32(bytes.subarray(200, end), head)).toBe(crc32(bytes.subarray(0, end)))
})

test("browsers get the same sums", () => {
  const bytes = Uint8Array.from({ length: 1_000 }, (_, i) => (i * i) % 251)
  for (const end of [0, 1, 2, 255, 1_000]) {
    expect(crc32InBrowsers(bytes.subarray(0, end))).toBe(crc32(bytes.subarray(0, end)))
    expect(crc32InBrowsers(bytes.subarray(end), crc32(bytes.subarray(0, end)))).toBe(crc32(bytes))
  }
})

test("a part of a DataView has the sum of its bytes, at any length and offset", () => {
  const bytes = Uint8Array.from({ length: 600 }, (_, i) => (i * i * 7 + 131) % 256).subarray(3)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let end = 5; end <= bytes.length; end++) {
    const expected = crc32(bytes.subarray(5, end), 77)
    expect([crc32In(view, 5, end, 77), crc32InByTable(view, 5, end, 77)]).toEqual([expected, expected])
  }
})
