/** Converts keys and values between the command line and bytes. A value has no escapes: it is stored as given. */

import { textFlag } from "@reefkv/node"
import { fullBoundText, keyText, messageOf, parseKeyText, printable, textIfUtf8, WireError } from "@reefkv/wire"
import { Argument, Flag } from "effect/cli"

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

/** Formats a key, or a value in a list, on one line. */
export const showBytes = keyText

/** Formats a region boundary that is given as bytes or in hex. `open` is the text for an empty boundary: -∞ or +∞. */
const boundText = (bound: Uint8Array | string, open: string): string =>
  bound.length === 0 ? open : fullBoundText(typeof bound === "string" ? Buffer.from(bound, "hex") : bound)
export const showStart = (bound: Uint8Array | string): string => boundText(bound, "-∞")
export const showEnd = (bound: Uint8Array | string): string => boundText(bound, "+∞")

/** Formats a single value. It is printed as stored, unless a terminal cannot show it. */
export const showValue = (bytes: Uint8Array): string => {
  const text = textIfUtf8(bytes)
  return text === undefined || /[^\P{Cc}\t\n\r]/u.test(text) ? printable(bytes) : text
}

/**
 * Returns the two `--json` fields for bytes: `name` with the text, or null if the bytes are not UTF-8, and
 * `<name>_hex`.
 */
export const bytesJson = <Name extends string>(name: Name, bytes: Uint8Array) => ({
  [name]: textIfUtf8(bytes) ?? null,
  [`${name}_hex`]: bytes.toHex()
})

export const bytesArgument = (name: string) => Argument.String(name).pipe(Argument.mapTryCatch(parseBytes, messageOf))

export const bytesFlag = (name: string) => textFlag(name).pipe(Flag.mapTryCatch(parseBytes, messageOf))
