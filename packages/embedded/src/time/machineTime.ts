/** Gives the scheduler of an embedded store the machine's elapsed time, and forwards the scheduler's clock warnings. */
import { uptime } from "node:os"
import { elapsedOnMachine, MachineTime, type MachineTimeService } from "@reefkv/scheduler"
import { Clock, Context, Effect } from "effect"

interface DenoPermissions {
  readonly querySync: (permission: { readonly name: "sys"; readonly kind: "osUptime" }) => { readonly state: string }
}

/**
 * False if Deno has not granted the permission to read the uptime, for which it would prompt the user. Without the
 * uptime, a suspension of the machine is reported as a jump of the clock.
 */
const mayReadUptime = (): boolean => {
  const { Deno } = globalThis as { readonly Deno?: { readonly permissions: DenoPermissions } }
  return Deno === undefined || Deno.permissions.querySync({ name: "sys", kind: "osUptime" }).state === "granted"
}

/** Keeps the `elapsedOf` of a caller that provides one, because a simulated clock would look frozen to the real one. */
export const machineTime = Effect.fnUntraced(function* (
  onWarning: (message: string) => void
): Effect.fn.Return<MachineTimeService> {
  const given = Context.getOrUndefined(yield* Effect.context(), MachineTime)
  return {
    elapsedOf: given?.elapsedOf ?? elapsedOnMachine(yield* Clock.Clock, mayReadUptime() ? uptime : process.uptime),
    warn: (message) => Effect.sync(() => onWarning(message))
  }
})
