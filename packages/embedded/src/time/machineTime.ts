/** Gives the scheduler of an embedded store the machine's elapsed time, and forwards the scheduler's clock warnings. */
import { uptime } from "node:os"
import { elapsedOnMachine, type MachineTimeService } from "@reefkv/scheduler"
import { type Clock, Effect } from "effect"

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

export const machineTime = (clock: Clock.Clock, onWarning: (message: string) => void): MachineTimeService => ({
  elapsedOf: elapsedOnMachine(clock, mayReadUptime() ? uptime : process.uptime),
  warn: (message) => Effect.sync(() => onWarning(message))
})
