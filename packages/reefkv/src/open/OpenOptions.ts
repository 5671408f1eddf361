/** The options of `open`, and how they are read from its arguments. */
import { checkOptions, isOfCallback } from "@reefkv/client"
import { errorIn } from "@reefkv/database"
import { shownType } from "@reefkv/wire"
import type { BackupOptions } from "../backup/BackupOptions.ts"
import type { ClusterOptions } from "../cluster/ClusterOptions.ts"
import type { CommonOptions } from "./CommonOptions.ts"

export interface OpenOptions extends CommonOptions {
  /**
   * The data directory, which is created if it does not exist. Several processes on one machine can open it. By default
   * the data is in memory.
   */
  readonly directory?: string
  /**
   * Reject, and create nothing, if the directory has no database. Use it in scripts, where a mistyped path would give an
   * empty database. It also prevents the first start of a node, and `restoreIfEmpty` into a new directory.
   */
  readonly mustExist?: boolean | undefined
  /**
   * The storage engine: a built-in one, the path or package name of a module that exports `engineFactory`, or that factory.
   * The default is `"sqlite"` with a directory. A directory opens only with the engine that has written it.
   */
  readonly engine?:
    | "sqlite"
    | "rocksdb"
    | "memory"
    | (string & {})
    | { readonly kind: string; readonly durable: boolean }
    | undefined
  /**
   * How long old versions are kept for snapshots and watches, in milliseconds. The default is 10 minutes, or a longer
   * time that the directory remembers from an earlier `open`.
   */
  readonly historyMs?: number
  /**
   * The memory of the whole process, as a size such as `"256MiB"` or in bytes. Caches, memtables and batches are sized
   * to fit it. By default they are sized to fit the container's memory limit, if that limit is small.
   */
  readonly memory?: string | number | undefined
  /** Makes this process a node of a cluster, with its replicas in `directory`. */
  readonly cluster?: ClusterOptions
  /**
   * Keeps a continuous backup in a folder or in S3. The backup is only seconds behind, and any moment in it can be
   * restored.
   */
  readonly backup?: BackupOptions | undefined
}

/** The name for a database in memory, as in SQLite and Deno KV. */
export const inMemory = ":memory:"

export type OpenArguments = [directoryOrOptions?: string | OpenOptions, options?: Omit<OpenOptions, "directory">]

const openOptionNames = [
  "backup",
  "cluster",
  "engine",
  "historyMs",
  "isolation",
  "memory",
  "mustExist",
  "onEvent",
  "slowMs",
  "timeoutMs"
]

export const optionsOf = (args: OpenArguments): OpenOptions => {
  const [first, second] = args
  if (second === undefined || (typeof second === "number" && isOfCallback("open", 1, args.slice(1)))) {
    const options = typeof first === "string" ? { directory: first } : (first ?? {})
    checkOptions("open", options, ["directory", ...openOptionNames])
    if (options.directory && typeof options.directory !== "string") {
      throw errorIn("open", `directory must be a string, got ${shownType(options.directory)}`)
    }
    return options
  }
  if (first !== undefined && typeof first !== "string") {
    throw errorIn("open", `with two arguments, the first must be the directory as a string, got ${shownType(first)}`)
  }
  checkOptions("open", second, openOptionNames)
  return first === undefined ? second : { ...second, directory: first }
}
