/**
 * Rewrites errors about a stored key so that they name the key as the program does, such as `users[1]`, instead of
 * showing its bytes.
 */
import { KvError } from "@reefkv/client"
import { printable, terminalLine } from "@reefkv/wire"
import { describeStored } from "../format/layout.ts"
import { describeGroupRow } from "../queues/stored/groupNames.ts"

export const throwNamed = (error: unknown): never => {
  throw named(error)
}

const named = (error: unknown): unknown => {
  if (!(error instanceof KvError) || error.key === undefined) return error
  const row = describeStored(error.key)
  if (row === undefined) return error
  const name = describeGroupRow(error.key) ?? row
  const message = error.message.replace(printable(error.key), () => terminalLine(name))
  const { code, keyHex, reason, rowsChanged } = error
  return new KvError({ reason, code, message, keyHex, ...(rowsChanged !== undefined && { rowsChanged }), cause: error })
}
