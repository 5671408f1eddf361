/** The directories whose writer runs in this thread. All `open` calls of the owner's thread are owners, and only one runs the writer. */
import { realpathSync } from "node:fs"
import { Result } from "effect"

/** On `globalThis`, to outlive a hot reload. */
const key: unique symbol = Symbol.for("reefkv/backupWriters")
const holder: typeof globalThis & { [key]?: Set<string> } = globalThis
holder[key] ??= new Set()
export const writersOfThread = holder[key]

/** The name of a directory in that set. A deleted directory keeps its given path. */
export const writerKeyOf = (directory: string): string =>
  Result.getOrElse(
    Result.try(() => realpathSync(directory)),
    () => directory
  )
