/** The option `memory` of `open`. */

import { containerPlan, type MemoryPlan, memoryBytesMin, planFor, shown, tooLittleText, usualPlan } from "@reefkv/wire"
import { Effect } from "effect"
import { invalidArgument, type KvError } from "./KvError.ts"

/**
 * Converts the option to a memory plan. By default, a store with files adapts to its container's memory limit. An
 * in-memory store does not, so that a simulation behaves the same on every machine.
 */
export const planOfOption = (memory: unknown, hasFiles: boolean): Effect.Effect<MemoryPlan, KvError> =>
  memory === undefined || memory === "auto"
    ? Effect.sync(() => (hasFiles ? containerPlan() : usualPlan))
    : Effect.flatMap(
        Effect.promise(() => import("@reefkv/wire/parseSize")),
        ({ parseSize }) => {
          const bytes = ["string", "number"].includes(typeof memory) ? parseSize(String(memory).trim(), "B") : undefined
          if (bytes !== undefined && bytes >= memoryBytesMin) return Effect.succeed(planFor(bytes))
          const rule = bytes === undefined ? 'a size such as "256MiB"' : tooLittleText
          return Effect.fail(invalidArgument(`open: memory must be ${rule}, got ${shown(memory)}`))
        }
      )
