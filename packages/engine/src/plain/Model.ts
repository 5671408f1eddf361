/**
 * A reference model for testing a plain engine: it computes the expected content after writes, and compares the engine
 * with it.
 */
import { ok } from "node:assert"
import { createHash } from "node:crypto"
import { isBytes } from "../isBytes.ts"
import type { EngineChange, EngineReader, EngineScan } from "./PlainEngine.ts"

type Entry = readonly [key: Uint8Array, value: Uint8Array]

const shownBytesMax = 16

/** Formats bytes as a short text that differs for different bytes. */
export const show = (bytes: Uint8Array | undefined): string => {
  if (bytes === undefined) return "absent"
  if (!isBytes(bytes)) throw new TypeError(`expected a Uint8Array, and found ${String(bytes)}`)
  if (bytes.length <= shownBytesMax) return `<${bytes.toHex()}>`
  const hash = createHash("sha256").update(bytes).digest("hex").slice(0, 12)
  return `<${bytes.subarray(0, shownBytesMax).toHex()}… ${bytes.length} bytes, hash ${hash}>`
}

/** A scan that covers all keys. As in a real store, the first byte of every key lies in this range. */
export const allKeys: EngineScan = { start: Uint8Array.of(1), end: Uint8Array.of(8), reverse: false, limit: 100_000 }

export const entriesOf = (reader: EngineReader, range: EngineScan = allKeys): Array<Entry> => {
  const entries: Array<Entry> = []
  for (const [key, value] of reader.scan(range)) if (entries.push([key, value]) === range.limit) break
  return entries
}

export const linesOf = (reader: EngineReader, range?: EngineScan): Array<string> =>
  entriesOf(reader, range).map(([key, value]) => `${show(key)} = ${show(value)}`)

const isIn = (key: Uint8Array, { end, start }: Pick<EngineScan, "start" | "end">): boolean =>
  Buffer.compare(key, start) >= 0 && Buffer.compare(key, end) < 0

/** The expected content of an engine. A model is immutable, so it also serves as the model of a snapshot. */
export class Model implements EngineReader {
  private readonly entries: ReadonlyMap<string, Entry>

  constructor(entries: ReadonlyMap<string, Entry> = new Map()) {
    this.entries = entries
  }

  after(changes: ReadonlyArray<EngineChange>): Model {
    const entries = new Map(this.entries)
    for (const change of changes) {
      if (change.type === "put")
        entries.set(change.key.toHex(), [new Uint8Array(change.key), new Uint8Array(change.value)])
      else if (change.type === "delete") entries.delete(change.key.toHex())
      else for (const [name, [key]] of entries) if (isIn(key, change)) entries.delete(name)
    }
    return new Model(entries)
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.entries.get(key.toHex())?.[1]
  }

  scan(range: EngineScan): Array<Entry> {
    const found = [...this.entries.values()].filter(([key]) => isIn(key, range))
    return found.sort(([a], [b]) => (range.reverse ? Buffer.compare(b, a) : Buffer.compare(a, b)))
  }

  checkGet(reader: EngineReader, key: Uint8Array): void {
    const [found, expected] = [show(reader.get(key)), show(this.get(key))]
    ok(found === expected, `get of ${show(key)}: expected ${expected}, and found ${found}`)
  }

  /** Compares a forward and a reverse scan of `reader` with the model. */
  checkScan(reader: EngineReader, part: Partial<EngineScan> = {}): void {
    for (const reverse of [false, true]) {
      const range = { ...allKeys, ...part, reverse }
      const [found, expected] = [
        [...linesOf(reader, range), "the end"],
        [...linesOf(this, range), "the end"]
      ]
      const at = expected.findIndex((line, i) => line !== found[i])
      const scan = `${reverse ? "reverse scan" : "scan"} with start ${show(range.start)} and end ${show(range.end)}`
      ok(at < 0, `${scan}, entry ${at + 1}: expected ${expected[at]}, and found ${found[at]}`)
    }
  }

  checkAll(reader: EngineReader): void {
    for (const [key] of this.entries.values()) this.checkGet(reader, key)
    this.checkScan(reader)
  }
}
