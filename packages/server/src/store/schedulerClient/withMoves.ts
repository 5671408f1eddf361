/**
 * Speeds up the registration of a store that has moved to a new address. Such a store may be a copy of a store that
 * still runs, so the scheduler normally waits for the next heartbeat from the old address. If the old address refuses
 * connections, the store reports that, and the scheduler need not wait.
 */
import { connect } from "node:net"
import type { SchedulerClientService } from "@reefkv/core"
import { Effect } from "effect"
import { parseAddress } from "../../port/OnePort.ts"

/**
 * The timeout for connecting to the old address. A machine that is gone does not answer at all; the store then reports
 * nothing, and the scheduler waits.
 */
const CONNECT_MS = 300

const refusesConnections = (address: string): Effect.Effect<boolean> =>
  Effect.callback<boolean>((resume) => {
    const target = parseAddress(address)
    if (target === undefined) return resume(Effect.succeed(false))
    const socket = connect(target)
    const end = (isRefused: boolean): void => {
      socket.destroy()
      resume(Effect.succeed(isRefused))
    }
    socket.on("connect", () => end(false))
    socket.on("error", ({ code }: NodeJS.ErrnoException) => end(code === "ECONNREFUSED"))
    return Effect.sync(() => void socket.destroy())
  }).pipe(Effect.timeoutOrElse({ duration: CONNECT_MS, orElse: () => Effect.succeed(false) }))

export const withMoves = (scheduler: SchedulerClientService): SchedulerClientService => ({
  ...scheduler,
  putStore: Effect.fnUntraced(function* (store) {
    const { address, id, run } = store
    if (run === undefined) return yield* scheduler.putStore(store)
    // Ignore errors other than `unavailable`. Either the store is new and has no old address, or PutStore will report
    // the same error.
    const last = yield* Effect.catch(
      Effect.map(scheduler.getStore(id), (known) => known.address),
      (error) => (error.reason === "unavailable" ? Effect.fail(error) : Effect.succeed(address))
    )
    const hasEnded = last !== address && (yield* refusesConnections(last))
    return yield* scheduler.putStore(hasEnded ? { ...store, run: { ...run, endedAt: last } } : store)
  })
})
