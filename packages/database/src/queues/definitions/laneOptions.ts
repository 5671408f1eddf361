/** The options of `send` and `repeat` that decide when a due message is delivered. */

import { errorIn, tooLong } from "../../errors/errors.ts"
import { priorityMax } from "../../format/lanes.ts"
import type { Message } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { checkName } from "./queue.ts"

export interface LaneOptions {
  /** A whole number from -100 to 100. Of the messages that are due, those with a higher priority run first. Default 0. */
  readonly priority?: number
  /**
   * A name of at most 256 bytes, such as that of a tenant. Groups are served round robin, and the option
   * `groupConcurrency` of `consume` limits the running jobs of each.
   */
  readonly group?: string
}

/**
 * The longest group name. It must fit into the space that `messageLimits` reserves, together with the longest id and
 * error.
 */
const groupBytesMax = 256

/** Validates the options, and returns the fields that a message stores for them. */
export const laneFields = (
  where: string,
  { group, priority = 0 }: LaneOptions
): Pick<Message, "group" | "priority"> => {
  if (!Number.isInteger(priority) || Math.abs(priority) > priorityMax) {
    const range = `between ${-priorityMax} and ${priorityMax}`
    throw errorIn(where, `priority must be an integer ${range}, got ${shown(priority)}`)
  }
  if (group !== undefined) {
    const bytes = typeof group === "string" ? Buffer.byteLength(group) : 0
    if (bytes > groupBytesMax) throw errorIn(where, tooLong("the group", bytes, groupBytesMax))
    checkName(where, "the group", group)
  }
  return { ...(priority !== 0 && { priority }), ...(group !== undefined && { group }) }
}
