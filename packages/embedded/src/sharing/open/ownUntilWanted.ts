/**
 * The directory of a process that has opened it as its owner. Its clients call the store directly, until a guest with a
 * backup needs the directory. Only then is the code for changes of owner loaded, and the same clients continue through it.
 */
import { Effect, type Scope } from "effect"
import type { StorePart } from "../../inProcess/StorePart.ts"
import { type AskPd, askPd, forwardedPd } from "../protocol/forwardedPd.ts"
import type { SharedDirectory } from "../protocol/SharedDirectory.ts"
import type { Access } from "./openOrConnect.ts"

export const ownUntilWanted = Effect.fnUntraced(function* (
  owner: Extract<Access, { role: "owner" }>,
  follow: Effect.Effect<SharedDirectory, never, Scope.Scope>
): Effect.fn.Return<SharedDirectory, never, Scope.Scope> {
  const { ownership, parts } = owner
  let current: SharedDirectory = {
    parts,
    access: () => owner,
    onHistory: (isOpening) => ownership.onHistory(isOpening)
  }
  yield* Effect.forkScoped(
    Effect.gen(function* () {
      yield* ownership.wanted.await
      current = yield* follow
    })
  )
  const partAt = (own: StorePart, index: number): StorePart => {
    const now = (): StorePart => current.parts[index]!
    const ask: AskPd = (method, args) =>
      Effect.suspend(() => {
        const asking = askPd(now().pd, method, args)
        return now() === own ? ownership.counted(asking) : asking
      })
    return {
      ...own,
      pd: {
        ...forwardedPd(own.pd.clusterId, ask, (onTimestamp, onFail) => now().pd.timestampAtOnce(onTimestamp, onFail)),
        isRestoring: () => now().pd.isRestoring?.()
      },
      stores: {
        ...own.stores,
        connected: (id) => now().stores.connected(id),
        resolve: (id, done) => now().stores.resolve(id, done),
        stats: () => now().stores.stats(),
        get readNow() {
          return now().stores.readNow
        }
      }
    }
  }
  return {
    parts: parts.map(partAt),
    access: () => current.access(),
    onHistory: (isOpening) => current.onHistory(isOpening),
    afterYield: Effect.suspend(() => current.afterYield ?? Effect.void)
  }
})
