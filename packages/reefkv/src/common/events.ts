/** What happens without a call that could report it. */

import { textOf } from "@reefkv/format"
import { terminalLine } from "@reefkv/wire"
import type { CollectionError, KvError } from "./errors.ts"

export type DatabaseEvent =
  /** An index that was added to a collection is whole: searches use it from now on. */
  | { readonly type: "indexes-filled"; readonly collection: string }
  /** The rows do not fit an added index. Searches read all rows instead. After a correction, `indexed` fills it. */
  | { readonly type: "index-refused"; readonly collection: string; readonly error: CollectionError }
  /** A declared index is not used until the program acts: it was dropped, or it waits for `upgrade`. Searches may read all rows. */
  | { readonly type: "index-unused"; readonly collection: string; readonly field: string; readonly message: string }
  /** Files of an embedded database are damaged. Calls that need them fail with the same reason. */
  | { readonly type: "damaged"; readonly message: string }
  /** The clock of an embedded database's machine was set. TTLs, delays and leases do not follow the jump. */
  | { readonly type: "clock-set"; readonly message: string }
  /** The data may not be where the program expects it: in memory for an undefined directory, or in a directory named `:memory:`. */
  | { readonly type: "location"; readonly message: string }
  /** `open` with the option `cluster` still waits, and says for what. */
  | { readonly type: "node-waits"; readonly message: string }
  /** A line of the node's log, from the level `warning` on unless the setting `log.level` names another. */
  | { readonly type: "node-log"; readonly level: "debug" | "info" | "warning" | "error"; readonly message: string }
  /** The node of this process has failed, as after an error of its disk. Calls go on with the other nodes; a new `open` starts it again. */
  | { readonly type: "node-stopped"; readonly error: KvError }
  /** Background work has failed and will be repeated. */
  | { readonly type: "failed"; readonly work: string; readonly error: unknown }

export type OnEvent = (event: DatabaseEvent) => void

/** For programs without `onEvent`: failures are printed by the runtime. */
export const warn: OnEvent = (event) => {
  const print = (text: string) => process.emitWarning(terminalLine(`reefkv: ${text}`))
  if (event.type === "index-refused") {
    print(`an index is not used, because the rows do not fit it: ${event.error.message}`)
  }
  if (event.type === "index-unused") print(`${event.collection}: ${event.message}`)
  if (event.type === "damaged") print(`the data is damaged: ${event.message}`)
  if (event.type === "clock-set" || event.type === "location" || event.type === "node-waits") print(event.message)
  if (event.type === "node-log" && event.level === "error") print(event.message)
  if (event.type === "node-stopped") print(`${event.error.message}; calls go on if enough other nodes run`)
  if (event.type === "failed") print(`${event.work}: ${textOf(event.error)}; it will be repeated`)
}
