/**
 * Lets only one of several clusters run at a time. A cluster without load still sends heartbeats for its regions and compiles code,
 * which would take CPU time from the cluster that is being measured.
 */
import type { Target } from "../cluster/Target.ts"

/** The time for the timers that were due while the processes were frozen. */
const thawMs = 200

const signal = (targets: ReadonlyArray<Target>, name: "SIGSTOP" | "SIGCONT"): void => {
  for (const { pids } of targets) for (const pid of pids) process.kill(pid, name)
}

export const whileFrozen = async <A>(targets: ReadonlyArray<Target>, use: () => Promise<A>): Promise<A> => {
  signal(targets, "SIGSTOP")
  try {
    return await use()
  } finally {
    signal(targets, "SIGCONT")
  }
}

/** Within `whileFrozen`: lets one cluster run during `use`. */
export const whileThawed = async <A>(target: Target, use: () => Promise<A>): Promise<A> => {
  signal([target], "SIGCONT")
  try {
    await Bun.sleep(thawMs)
    return await use()
  } finally {
    signal([target], "SIGSTOP")
  }
}
