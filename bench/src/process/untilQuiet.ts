import { cpuSeconds } from "./procfs.ts"

const windowMs = 200
const waitMsMax = 30_000
/** In cores. Idle servers stay below this, and a flush or a compaction is above it. */
const quietLoad = 0.25

/** Waits for the background work of these processes, so that it does not fall into another system's round. */
export const untilQuiet = async (name: string, pids: ReadonlyArray<number>): Promise<void> => {
  for (let waitedMs = 0; waitedMs < waitMsMax; waitedMs += windowMs) {
    const before = cpuSeconds(pids)
    await Bun.sleep(windowMs)
    if (1000 * (cpuSeconds(pids) - before) < quietLoad * windowMs) return
  }
  console.log(`${name} is still busy after ${waitMsMax / 1000} s without calls, which disturbs the next round`)
}
