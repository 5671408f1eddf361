/** Tells the scheduler of an embedded store about its machine's clock, and passes its warnings on. */
import { uptime } from "node:os"
import { elapsedOnMachine, type MachineTimeService } from "@reefkv/scheduler"
import { type Clock, Effect } from "effect"

interface DenoPermissions {
  readonly querySync: (permission: { readonly name: "sys"; readonly kind: "osUptime" }) => { readonly state: string }
}

/** Deno would ask its user for the permission. Without it a suspension of the machine is reported as a step of the clock. */
const mayReadUptime = (): boolean => {
  const { Deno } = globalThis as { readonly Deno?: { readonly permissions: DenoPermissions } }
  return Deno === undefined || Deno.permissions.querySync({ name: "sys", kind: "osUptime" }).state === "granted"
}

export const machineTime = (clock: Clock.Clock, onWarning: (message: string) => void): MachineTimeService => ({
  elapsedOf: elapsedOnMachine(clock, mayReadUptime() ? uptime : process.uptime),
  warn: (message) => Effect.sync(() => onWarning(message))
})
