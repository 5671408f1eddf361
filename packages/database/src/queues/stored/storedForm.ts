/** The stored bytes of a queue's keys and values, for code that cannot use a table, such as a reader of damaged rows. */

import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { decodeRow, join, rowsOf } from "../../format/layout.ts"
import type { Message, QueueKey } from "../../format/messages.ts"
import { decodeValue } from "../../format/values.ts"
import type { Messages } from "../definitions/queue.ts"

/** Returns the stored key of a row. `key` can also be the first parts of a key. */
export const positionOf = ({ name }: Messages, key: ReadonlyArray<KeyPart>): Uint8Array =>
  join(rowsOf(name), packKey(key))

export const keyOf = ({ keyTypes, name }: Messages, position: Uint8Array): QueueKey =>
  unpackKey(position, keyTypes, rowsOf(name).length) as QueueKey

/** The caller names the type, because a row's key determines the type of its value. */
export const valueIn = <Value>(bytes: Uint8Array): Value => decodeValue(decodeRow(bytes).encoded) as Value

/** Returns false for the bytes of a damaged message. */
export const isMessage = (bytes: Uint8Array): boolean => {
  try {
    return typeof valueIn<Message>(bytes).attempts === "number"
  } catch {
    return false
  }
}
