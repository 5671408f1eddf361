/** The option `mustExist`. The check takes no lock and opens no engine, because both create files. */
import { statSync } from "node:fs"
import { join, resolve } from "node:path"
import { codeOf } from "@reefkv/base"
import { invalidArgument, type KvError } from "@reefkv/client"
import { shown } from "@reefkv/wire"
import { Effect } from "effect"
import { cannotOpen } from "./fileErrors.ts"

/**
 * Any of these files proves that a store exists. Every engine writes the marker `engine`, but a store that has lost its
 * marker still opens.
 */
const storeFiles = ["engine", "data.db", "raft/raft.db"]

const isFile = (path: string): boolean => {
  try {
    return statSync(path).isFile()
  } catch (cause) {
    if (["ENOENT", "ENOTDIR"].includes(codeOf(cause))) return false
    throw cause
  }
}

/** Fails if `mustExist` is set and the directory contains neither an embedded store nor a node. */
export const checkMustExist = Effect.fnUntraced(function* (
  mustExist: boolean | undefined,
  directory: string | undefined
): Effect.fn.Return<void, KvError> {
  if (mustExist === undefined || mustExist === false) return
  if (mustExist !== true)
    return yield* invalidArgument(`open: mustExist must be true or false, got ${shown(mustExist)}`)
  if (typeof directory !== "string" || directory === "") {
    return yield* invalidArgument(`open: mustExist needs a directory, got ${shown(directory)}`)
  }
  const path = resolve(directory)
  const exists = yield* Effect.try({
    try: () => storeFiles.some((name) => isFile(join(path, "store", name))),
    catch: (cause) => cannotOpen(path, String(cause), cause)
  })
  if (!exists)
    return yield* cannotOpen(path, "there is no database, and mustExist forbids creating one. Check the path")
})
