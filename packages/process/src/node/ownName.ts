/** An orchestrator publishes a node's name only after the start, and a DNS cache may still hold the address of its last run. */
import { isIP } from "node:net"
import { lookUp } from "@reefkv/grpc/internal"
import { listen } from "@reefkv/server"
import { Clock, Effect } from "effect"
import { StartError } from "../settings/command.ts"
import type { NodeParts } from "./nodeParts.ts"

/** Twice the time for which the DNS of Kubernetes keeps an answer by default. After that the name is probably wrong. */
const nameWaitMsMax = 60_000
const lookAgainMs = 250

type Addresses = Pick<NodeParts, "host" | "listen">

const isForeign = (host: string): Effect.Effect<boolean> =>
  Effect.match(Effect.scoped(listen({ host, port: 0 })), {
    onSuccess: () => false,
    onFailure: ({ reason }) => reason === "no-such-address"
  })

export const whyNotOwnName = Effect.fnUntraced(function* ({ host, listen: own }: Addresses) {
  if (isIP(host) !== 0) return undefined
  const found = yield* Effect.promise(() => lookUp(host))
  if (found instanceof Error) return `its own name does not resolve (${found.message})`
  // With `node.listen` the name may lead to another machine, which forwards the ports.
  if (own.host !== host || (yield* Effect.forEach(found, isForeign)).includes(false)) return undefined
  return `its name ${host} resolves to ${found.join(", ")}, which is not an address of this machine`
})

export const awaitOwnName = Effect.fnUntraced(function* (addresses: Addresses) {
  // No wait mends a wrong `node.listen`.
  if (addresses.listen.host !== addresses.host) yield* Effect.scoped(listen(addresses.listen))
  const startedNanos = yield* Clock.monotonicTimeNanos
  for (let logged: string | undefined; ; ) {
    const why = yield* whyNotOwnName(addresses)
    if (why === undefined) return
    if (Number((yield* Clock.monotonicTimeNanos) - startedNanos) / 1e6 >= nameWaitMsMax) {
      return yield* new StartError({ message: `node.host: the node has waited ${nameWaitMsMax / 1_000} s, and ${why}` })
    }
    if (why !== logged) yield* Effect.logWarning(`the node waits: ${why}`)
    logged = why
    yield* Effect.sleep(lookAgainMs)
  }
})
