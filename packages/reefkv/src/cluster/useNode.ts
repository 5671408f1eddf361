/**
 * Shares one node per directory within a process, and stops it when its last user releases it. A module that is
 * hot-reloaded can therefore open its node again.
 */

import type { KvError, OnEvent } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import type { NodeStart } from "./messages.ts"
import { flagsText, SharedNode } from "./SharedNode.ts"

interface Running {
  readonly thread: SharedNode
  readonly flags: string
}

/** The running nodes are kept on `globalThis`, so that they survive a reload of this module. */
const key: unique symbol = Symbol.for("reefkv.nodes")
const holder: typeof globalThis & { [key]?: Map<string, Running> } = globalThis
holder[key] ??= new Map()
const running = holder[key]

export interface NodeUse {
  readonly thread: SharedNode
  /**
   * Releases the node, and stops it if this was the last user. Resolves with the node's failure, if that stop had one.
   */
  readonly release: () => Promise<KvError | undefined>
}

export const useNode = async (given: NodeStart, onEvent: OnEvent): Promise<NodeUse> => {
  const directory = given.flags["node.data-dir"] ?? ""
  const flags = flagsText(given)
  let found = running.get(directory)
  for (; found?.thread.isEnding; found = running.get(directory)) await found.thread.ended
  if (found !== undefined && found.flags !== flags) {
    throw errorIn("open", `this process runs a node in ${directory} with other options: close it first`, "refused")
  }
  const thread = found?.thread ?? new SharedNode(given)
  if (found === undefined) {
    running.set(directory, { thread, flags })
    void thread.ended.then(() => running.delete(directory))
  }
  const listener = { onEvent }
  thread.listeners.add(listener)
  const release = async () => {
    // Keep the last user's listener, so that it gets the log messages of the stop.
    if (thread.listeners.size === 1 && !thread.isEnding) return thread.stop()
    return void thread.listeners.delete(listener)
  }
  return { thread, release }
}
