/** The load generator: clients that execute one operation after another. */
import type { Run } from "../Run.ts"

/** Executes one operation, then calls `done`. */
export interface Acting {
  act(done: () => void): void
}
export interface Load {
  /** Stops starting new operations. Operations that have already begun continue. */
  stop(): void
  /** Clients that have not stopped yet. */
  readonly busy: number
}

/** Each client waits for `pauseMs()` before an operation. */
export const beginLoad = (run: Run, clients: ReadonlyArray<Acting>, pauseMs: () => number): Load => {
  const { world, cluster } = run
  run.nemesis.late?.begin()
  let over = false
  let busy = clients.length
  for (const client of clients) {
    const act = (): void => {
      if (over) busy--
      else client.act(pause)
    }
    const pause = (): void => void world.after(pauseMs(), cluster.clients, act)
    pause()
  }
  return {
    stop: () => {
      over = true
      run.nemesis.late?.stop()
    },
    get busy() {
      return busy
    }
  }
}
