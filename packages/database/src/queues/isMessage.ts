import { decodeRow, decodeValue, type Message } from "@reefkv/format/internal"

/** Returns false for the bytes of a damaged message. */
export const isMessage = (bytes: Uint8Array): boolean => {
  try {
    return typeof (decodeValue(decodeRow(bytes).encoded) as Message).attempts === "number"
  } catch {
    return false
  }
}
