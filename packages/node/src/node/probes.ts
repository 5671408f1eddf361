/**
 * The liveness and readiness probes on `node.probe-addr`. The node is live from the first step of its start. It is
 * ready once it has caught up (catchUp.ts), and as long as its scheduler and its first store report that they are
 * ready. A request only reads the last result, so unauthenticated callers cause no work in the cluster.
 */
import { serveProbes } from "@reefkv/server"
import { Clock, Effect } from "effect"
import type { HostPort } from "../settings/address.ts"
import { type AskPort, whyNotReady } from "./askPort.ts"

const whileReadyMs = 1_000
const whileUnreadyMs = 250
/**
 * The minimum interval at which the reason for not being ready is logged. The probe's response does not include the
 * reason.
 */
const logEveryMs = 5_000

/**
 * True if the reason makes the node unready. A full disk does not, because the node still votes, and serves reads and
 * deletes. Replication fills all volumes at about the same time, so an orchestrator would otherwise cut off every
 * instance, and could deploy nothing that frees space.
 */
const stopsServing = ({ code, reason }: Effect.Success<ReturnType<typeof whyNotReady>>): boolean =>
  reason !== undefined && code !== "disk-full"

export const openProbes = Effect.fnUntraced(function* (address: HostPort | undefined) {
  let isReady = false
  let upgradedPercent: number | undefined
  if (address !== undefined)
    yield* serveProbes(
      address,
      () => isReady,
      () => upgradedPercent
    )
  const onUpgrade = (percent: number): void => {
    upgradedPercent = percent === 100 ? undefined : percent
  }

  /**
   * Keeps the readiness up to date until the scope closes, after which the node is not ready. `ports` are the addresses
   * of the node's own servers that answer `GET /ready`.
   */
  const follow = Effect.fnUntraced(function* (
    ask: AskPort,
    ports: ReadonlyArray<string>,
    whyBehind: Effect.Effect<string | undefined>
  ) {
    if (address === undefined) return
    const whyNot = Effect.forEach(ports, (port) => whyNotReady(ask, port)).pipe(
      Effect.match({ onSuccess: (answers) => answers.find(stopsServing)?.reason, onFailure: ({ message }) => message }),
      Effect.flatMap((reason) => (reason === undefined ? whyBehind : Effect.succeed(reason)))
    )
    let quietSinceNanos = yield* Clock.monotonicTimeNanos
    let logged: string | undefined
    const look = Effect.gen(function* () {
      const reason = yield* whyNot
      const nowNanos = yield* Clock.monotonicTimeNanos
      isReady = reason === undefined
      if (isReady || Number(nowNanos - quietSinceNanos) / 1e6 >= logEveryMs) {
        if (reason !== logged)
          yield* isReady ? Effect.logInfo("the node is ready") : Effect.logWarning(`the node is not ready: ${reason}`)
        logged = reason
        quietSinceNanos = nowNanos
      }
      yield* Effect.sleep(isReady ? whileReadyMs : whileUnreadyMs)
    })
    yield* Effect.forkScoped(
      Effect.ensuring(
        Effect.forever(look),
        Effect.sync(() => {
          isReady = false
        })
      )
    )
  })
  return { follow, onUpgrade }
})
