/**
 * Lets a workload pause a process at a chosen moment, to outlast a lease that the random faults of `simulate` do not
 * target.
 */
import { Driver } from "../../../../packages/reefkv/src/simulation/Driver.ts"
import { Incarnation } from "../../../../packages/reefkv/src/simulation/Incarnation.ts"

/** Pauses the calling process for `ms`, starting when its current step has ended. */
export const pauseThisProcess = (ms: number): void => {
  const driver = Driver.active
  const process = driver?.current
  if (driver === undefined || !(process instanceof Incarnation)) throw new Error("no simulated process is running")
  const { host } = process.owner
  driver.tell({ who: process.name, text: `paused for ${ms} ms`, isFault: true })
  driver.afterStep(() => {
    host.pause()
    driver.world.after(ms, undefined, () => host.resume())
  })
}
