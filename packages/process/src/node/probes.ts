/**
 * What `node.probe-addr` answers. The node is live from the first step of its start. It is ready when it has caught up (catchUp.ts), and
 * while its scheduler and its first store say so. A request only reads the last result, so strangers cause no work in the cluster.
 */
import { serveProbes } from "@reefkv/server/internal"
import { Clock, Effect } from "effect"
import type { HostPort } from "../settings/address.ts"
import { type AskPort, whyNotReady } from "./askPort.ts"

const whileReadyMs = 1_000
const whileUnreadyMs = 250
/** The port names no reason, so the log does, at this interval. */
const logEveryMs = 5_000

/**
 * A node with a full disk still votes, and serves reads and deletes. The replicas fill all volumes at about the same time, so an
 * orchestrator would cut off every instance, and deploy nothing that could make room.
 */
const stopsServing = ({ code, reason }: Effect.Success<ReturnType<typeof whyNotReady>>): boolean =>
  reason !== undefined && code !== "disk-full"

export const openProbes = Effect.fnUntraced(function* (address: HostPort | undefined) {
  let isReady = false
  if (address !== undefined) yield* serveProbes(address, () => isReady)

  /** `ports`: the node's own, which have `GET /ready`. The node is not ready after the scope has closed. */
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
  return { follow }
})
