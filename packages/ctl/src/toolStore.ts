/** The store through which commands read and write rows. */
import type { Store } from "@reefkv/client"
import { isOwnTransaction, makeKv } from "@reefkv/client"

/**
 * Its transactions use snapshot isolation. They write or lock each key on which they depend, and must not compete with
 * the application for the rows that they only read. `close` does nothing, because the command's scope closes the clients.
 */
export const toolStore = (clients: Parameters<typeof makeKv>[0]): Store => {
  const store = makeKv(clients, async () => {})
  return {
    ...store,
    transaction: (body, options) =>
      store.transaction(body, isOwnTransaction(options) ? options : { ...options, isolation: "snapshot" })
  }
}
