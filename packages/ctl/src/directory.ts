/** The embedded store that `--data` names. A program may have it open at the same time. */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { makeToolClient } from "@reefkv/embedded"
import { Effect } from "effect"
import { CtlError } from "./CtlError.ts"

/**
 * Opens the store. A missing store is an error unless `mayCreate` is set, so that a mistyped path does not create an
 * empty store.
 */
export const openDirectory = Effect.fnUntraced(function* (path: string, { mayCreate = false } = {}) {
  if (!mayCreate && !existsSync(join(path, "store"))) {
    return yield* new CtlError({ message: `${path} is not the directory of an embedded database` })
  }
  return yield* makeToolClient(resolve(path))
})
