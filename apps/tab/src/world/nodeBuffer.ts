/**
 * The few functions of Node's Buffer that the packages call, for browsers, which have none. Imported first, because some modules
 * read it while they are loaded. A call of any other function fails.
 */

function latin1Slice(this: Uint8Array, start: number, end: number): string {
  let text = ""
  for (let at = start; at < end; at++) text += String.fromCharCode(this[at]!)
  return text
}

/** Answers `toString` as a Buffer does. */
class Bytes extends Uint8Array {
  override toString(encoding?: string): string {
    if (encoding === "hex") return this.toHex()
    if (encoding === "latin1") return latin1Slice.call(this, 0, this.length)
    return new TextDecoder().decode(this)
  }
}

const latin1Bytes = (text: string): Uint8Array => Uint8Array.from(text, (letter) => letter.charCodeAt(0))

const buffer = {
  prototype: { latin1Slice },
  compare: (a: Uint8Array, b: Uint8Array): number => {
    const length = Math.min(a.length, b.length)
    for (let at = 0; at < length; at++) {
      const difference = a[at]! - b[at]!
      if (difference !== 0) return difference < 0 ? -1 : 1
    }
    return Math.sign(a.length - b.length)
  },
  byteLength: (text: string): number => new TextEncoder().encode(text).length,
  from: (source: string | ArrayLike<number> | ArrayBuffer, offset?: number | string, length?: number): Uint8Array => {
    if (typeof source === "string") {
      return new Bytes(offset === "latin1" ? latin1Bytes(source) : new TextEncoder().encode(source))
    }
    return source instanceof ArrayBuffer ? new Bytes(source, Number(offset ?? 0), length) : new Bytes(source)
  }
}

Object.assign(globalThis, { Buffer: buffer })
