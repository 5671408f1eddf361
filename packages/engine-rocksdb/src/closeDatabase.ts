/**
 * Closes RocksDB reliably, by retrying. The binding closes RocksDB only if the last handle holds the last reference to
 * it. A thread that reports the end of a flush briefly holds another reference, and the binding does not retry
 * afterwards. RocksDB would then keep its lock, and the next open of the same path in this process would get the old
 * state, whatever the files contain by then. Source: the binding's `DBRegistry::PurgeIfUnreferenced`.
 */
import { EngineError } from "@reefkv/engine"
import type { Binding } from "./binding.ts"

interface Handle {
  close(): void
}

const pauseMs = 1
const closeAttemptsMax = 5000

const isOpenWithoutHandle = (binding: Binding, path: string): boolean =>
  binding.registryStatus().some((entry) => entry.path === path && entry.closables === 0)

/**
 * Closes a database that is open for writing. `attach` returns a new handle of the database. Closing that handle
 * retries the close.
 */
export const closeDatabase = (binding: Binding, path: string, handle: Handle, attach: () => Handle): void => {
  handle.close()
  for (let attempts = 1; isOpenWithoutHandle(binding, path); attempts++) {
    if (attempts === closeAttemptsMax) {
      const message =
        "RocksDB is still in use by one of its threads; restart the process before you open the store again"
      throw new EngineError({ reason: "io", message, path })
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs)
    attach().close()
  }
}
