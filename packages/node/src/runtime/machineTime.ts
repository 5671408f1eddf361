/** Lets the scheduler distinguish a suspension of the machine from a change of its clock. */
import { uptime } from "node:os"
import { elapsedOnMachine, MachineTime } from "@reefkv/scheduler"
import { Clock, Effect, Layer } from "effect"

export const layerMachineTime = Layer.effect(
  MachineTime,
  Effect.map(Effect.all([Clock.Clock, MachineTime]), ([clock, given]) => ({
    ...given,
    elapsedOf: elapsedOnMachine(clock, uptime)
  }))
)
