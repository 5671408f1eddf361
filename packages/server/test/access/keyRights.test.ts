/** Which keys a grant stands for, in the form of requests of each API version. */
import { describe, expect, test } from "bun:test"
import { type ApiVersion, EMPTY, type KeyRange, makeKeyCodec } from "@reefkv/wire"
import { KeyRanges } from "../../src/access/KeyRanges.ts"
import { type KeyRight, KeyRights } from "../../src/access/KeyRights.ts"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const range = (start: string, end: string): KeyRange => ({ start: bytes(start), end: bytes(end) })

const shop = new KeyRights({ write: ["shop/"], read: ["prices/", "a..c"] })
const refusal = (api: ApiVersion, right: KeyRight, keys: ReadonlyArray<Uint8Array>, ranges?: ReadonlyArray<KeyRange>) =>
  shop.refusal("the client", api, right, keys, ranges ?? [])

describe("a set of ranges", () => {
  test("joins ranges that touch or overlap", () => {
    const set = new KeyRanges([range("m", "p"), range("a", "c"), range("c", "f"), range("d", "e")])
    expect(set.hasRange(range("a", "f"))).toBe(true)
    expect(set.hasRange(range("a", "g"))).toBe(false)
    expect(set.hasRange(range("f", "m"))).toBe(false)
    expect(set.hasRange({ start: bytes("m"), end: EMPTY })).toBe(false)
    expect(["a", "ezz", "f", "l", "m", "p", ""].filter((key) => set.hasKey(bytes(key)))).toEqual(["a", "ezz", "m"])
  })
  test("an open range has everything behind its start", () => {
    const set = new KeyRanges([range("b", ""), range("c", "d")])
    expect(set.hasRange({ start: bytes("x"), end: EMPTY })).toBe(true)
    expect(set.hasKey(bytes("a"))).toBe(false)
  })
  test("without ranges it is empty", () => {
    expect(new KeyRanges([]).hasKey(EMPTY)).toBe(false)
    expect(new KeyRanges([]).hasRange({ start: EMPTY, end: EMPTY })).toBe(false)
  })
})

describe("the keys of a grant", () => {
  test("writing includes reading, and not the other way round", () => {
    expect(refusal("V1", "read", [bytes("shop/1"), bytes("prices/1"), bytes("b")])).toBeUndefined()
    expect(refusal("V1", "write", [bytes("shop/1")])).toBeUndefined()
    expect(refusal("V1", "write", [bytes("shop/1"), bytes("prices/1")])).toBe(
      'permission denied: the client may not write "prices/1"; it may read prices/, a..c and write shop/'
    )
  })

  test("a range has to be inside as a whole", () => {
    expect(refusal("V1", "read", [], [range("shop/", "shop0")])).toBeUndefined()
    expect(refusal("V1", "read", [], [range("shop/", "shop1")])).toContain('the keys from "shop/" to "shop1"')
    expect(refusal("V1", "read", [], [{ start: EMPTY, end: EMPTY }])).toContain("may not read all keys")
  })

  test("with API V2 they are the raw and the transactional keys of one keyspace", () => {
    for (const mode of ["raw", "txn"] as const) {
      const own = makeKeyCodec("V2", mode)
      const other = makeKeyCodec("V2", mode, 7)
      expect(refusal("V2", "write", [own.encodeKey(bytes("shop/1"))])).toBeUndefined()
      expect(refusal("V2", "write", [own.encodeKey(bytes("sho"))])).toContain('may not write "sho";')
      expect(refusal("V2", "write", [other.encodeKey(bytes("shop/1"))])).toContain('"shop/1" in keyspace 7')
      expect(refusal("V2", "write", [], [own.encodeRange(range("shop/", "shop0"))])).toBeUndefined()
    }
    // A key without a prefix is none of API V2, whatever its text.
    expect(refusal("V2", "write", [bytes("shop/1")])).toContain("may not write")
    // A range from a raw key to a transactional one has all that is between them.
    const across = {
      start: makeKeyCodec("V2", "raw").encodeKey(bytes("shop/")),
      end: makeKeyCodec("V2", "txn").encodeKey(bytes("shop0"))
    }
    expect(refusal("V2", "read", [], [across])).toContain("may not read")
  })

  test("with API V2 the bounds of a keyspace are not shown as keys", () => {
    for (const mode of ["raw", "txn"] as const) {
      const scan = (keyspace: number, start: string, end: string) =>
        refusal("V2", "read", [], [makeKeyCodec("V2", mode, keyspace).encodeRange(range(start, end))])
      expect(scan(0, "", "")).toContain("may not read all keys;")
      expect(scan(0, "shop/", "")).toContain('may not read the keys from "shop/";')
      expect(scan(7, "", "")).toContain("may not read all keys in keyspace 7;")
      expect(scan(7, "", "b")).toContain('may not read the keys to "b" in keyspace 7;')
    }
  })

  test("with API V2 all keys are those of the keyspace", () => {
    const all = new KeyRights({ write: [".."], keyspace: 7 })
    const { encodeRange } = makeKeyCodec("V2", "txn", 7)
    const whole = { start: EMPTY, end: EMPTY }
    expect(all.refusal("x", "V2", "write", [], [encodeRange(whole)])).toBeUndefined()
    expect(all.refusal("x", "V2", "write", [], [whole])).toBeDefined()
    expect(all.refusal("x", "V2", "read", [], [makeKeyCodec("V2", "txn").encodeRange(whole)])).toBeDefined()
  })

  test("a text that is no range is an error", () => {
    for (const text of ["", "b..a", "a..b..c", "\\q"])
      expect(() => new KeyRights({ read: [text] })).toThrow(/no range of keys|escape/)
  })
})
