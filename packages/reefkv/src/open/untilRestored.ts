/**
 * Refuses all reads and writes of a directory that was opened during an unfinished restore, because a part of its data
 * is missing. `db.restore` still works, because it uses the store's clients and not these methods.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { errorIn, isRestoring } from "@reefkv/database/internal"
import type { Backups, OnEvent } from "@reefkv/database/internal/api"
import { realTimers } from "@reefkv/network-client/internal"

/** How often the database checks whether another process has finished the restore. */
const checkEveryMs = 500

const throwing: ReadonlySet<string> = new Set(["scan", "snapshot", "watch"])

interface Parts<Store> {
  readonly store: Store
  readonly backups: (closing: AbortSignal) => Promise<Backups>
}

/** `problem` describes the unfinished restore. If it is undefined, `parts` are returned unchanged. */
export const untilRestored = <Store extends ByteStore>(
  parts: Parts<Store>,
  problem: string | undefined,
  onEvent: OnEvent
): Parts<Store> => {
  if (problem === undefined) return parts
  const { backups, store } = parts
  let state: "incomplete" | "whole" | "closed" = "incomplete"
  const awaitEnd = async (): Promise<void> => {
    while (state === "incomplete") {
      try {
        if (!(await isRestoring(store))) state = "whole"
      } catch (error) {
        if (state === "incomplete") onEvent({ type: "failed", work: "the check for the end of the restore", error })
      }
      await new Promise((resolve) => realTimers.setTimeout(resolve, checkEveryMs).unref())
    }
  }
  void awaitEnd()
  const refusing =
    (name: string, method: (...args: ReadonlyArray<unknown>) => unknown) =>
    (...args: ReadonlyArray<unknown>): unknown => {
      if (state !== "incomplete") return method(...args)
      const advice = "Wait for that restore, or repeat it with db.restore or `reefkv ctl restore`"
      const error = errorIn("the database is incomplete", `${problem}. ${advice}`, "refused")
      if (throwing.has(name)) throw error
      return Promise.reject(error)
    }
  const methods = Object.entries(store).flatMap(([name, member]) =>
    typeof member === "function" ? [[name, refusing(name, member)] as const] : []
  )
  const close = (): Promise<void> => {
    state = "closed"
    return store.close()
  }
  return {
    store: { ...store, ...Object.fromEntries(methods), close, [Symbol.asyncDispose]: close },
    backups: async (closing) => {
      const { backup, restore } = await backups(closing)
      return {
        backup,
        restore: async (from, options) => {
          const restored = await restore(from, options)
          state = "whole"
          return restored
        }
      }
    }
  }
}
