/** Errors about a stored key name it as the program does: `users[1]`, not its bytes. */
import { KvError } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import { ownTransaction } from "@reefkv/client/internal"
import { describeStored } from "@reefkv/format"
import { printable, terminalLine } from "@reefkv/wire"

/** The store, whose transactions reject with such errors. Those without options are the package's own: see `ownTransaction`. */
export const withNamedKeys = (store: ByteStore): ByteStore => ({
  ...store,
  transaction: (body, options = ownTransaction) => store.transaction(body, options).catch(throwNamed)
})

const throwNamed = (error: unknown): never => {
  throw named(error)
}

const named = (error: unknown): unknown => {
  if (!(error instanceof KvError) || error.key === undefined) return error
  const name = describeStored(error.key)
  if (name === undefined) return error
  const message = error.message.replace(printable(error.key), () => terminalLine(name))
  const { code, keyHex, reason, rowsChanged } = error
  return new KvError({ reason, code, message, keyHex, ...(rowsChanged !== undefined && { rowsChanged }), cause: error })
}
