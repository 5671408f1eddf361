/** Converts keys and values between the command line and bytes. A value has no escapes: it is stored as given. */

import { fullBoundText, keyText, parseKeyText, printable, textOf, WireError } from "@reefkv/wire"
import { Argument, Flag } from "effect/cli"
import { messageOf } from "./CtlError.ts"

/** Throws an Error with a message for the user. */
const parseBytes = (text: string): Uint8Array => {
  try {
    return parseKeyText(text)
  } catch (error) {
    if (error instanceof WireError)
      throw new Error(`${JSON.stringify(text)}: ${error.message} (write \\\\ for a backslash)`)
    throw error
  }
}

/** For a key, or a value in a list: one line. */
export const showBytes = keyText

/** A region bound, as bytes or in hex. `open` stands for an empty one: -∞ or +∞. */
const boundText = (bound: Uint8Array | string, open: string): string =>
  bound.length === 0 ? open : fullBoundText(typeof bound === "string" ? Buffer.from(bound, "hex") : bound)
export const showStart = (bound: Uint8Array | string): string => boundText(bound, "-∞")
export const showEnd = (bound: Uint8Array | string): string => boundText(bound, "+∞")

/** For a single value: as stored, unless a terminal cannot show it. */
export const showValue = (bytes: Uint8Array): string => {
  const text = textOf(bytes)
  return text === undefined || /[^\P{Cc}\t\n\r]/u.test(text) ? printable(bytes) : text
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

/** For `--json`: the bytes in hex, and the text, or null if they are not UTF-8. */
export const bytesJson = <Name extends string>(name: Name, bytes: Uint8Array) => ({
  [name]: textOf(bytes) ?? null,
  [`${name}_hex`]: hexOf(bytes)
})

export const bytesArgument = (name: string) => Argument.String(name).pipe(Argument.mapTryCatch(parseBytes, messageOf))

export const bytesFlag = (name: string) => Flag.String(name).pipe(Flag.mapTryCatch(parseBytes, messageOf))
