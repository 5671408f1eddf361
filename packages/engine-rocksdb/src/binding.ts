/**
 * Loads the RocksDB library. It is an optional dependency with a binary for each platform, so it is loaded when the first
 * store opens, and its absence is an error that names the engines that work.
 */

import { messageOf } from "@reefkv/base"
import { EngineError } from "@reefkv/engine"
import { Effect } from "effect"

export type Binding = typeof import("@harperfast/rocksdb-js")

const platform = `${process.platform} ${process.arch}`

const absent = (cause: unknown): EngineError =>
  new EngineError({
    reason: "io",
    message: `the rocksdb engine cannot start on this machine (${platform}): its library @harperfast/rocksdb-js is not installed or has no binary for it (${firstLine(cause)}); install it, or set engine to "sqlite" or "memory", which work here`,
    cause
  })

const firstLine = (cause: unknown): string => messageOf(cause).split("\n")[0]!.trim()

/**
 * The library's name is in a variable so that bundlers do not try to resolve it, because most programs have not
 * installed it.
 */
const library: string = "@harperfast/rocksdb-js"

/** Loads the library. Tests replace `load`. */
export const loadBinding = (
  load: () => Promise<Binding> = () => import(library)
): Effect.Effect<Binding, EngineError> => Effect.tryPromise({ try: load, catch: absent })
