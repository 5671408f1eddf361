/**
 * Waits until the node's host name resolves to this machine. An orchestrator publishes the name only after the start,
 * and a DNS cache may still hold the address of the previous run.
 */
import { isIP } from "node:net"
import { lookUp } from "@reefkv/rpc"
import { listen } from "@reefkv/server"
import { Clock, Effect } from "effect"
import { StartError } from "../settings/command.ts"
import type { NodeParts } from "./nodeParts.ts"

/**
 * The timeout of the wait, after which the name is probably wrong. It is twice the time for which the DNS of Kubernetes
 * caches an answer by default.
 */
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
  // Accept any address if `node.listen` names another host, because the name may then lead to a machine that forwards
  // the ports.
  if (own.host !== host || (yield* Effect.forEach(found, isForeign)).includes(false)) return undefined
  return `its name ${host} resolves to ${found.join(", ")}, which is not an address of this machine`
})

export const awaitOwnName = Effect.fnUntraced(function* (addresses: Addresses) {
  // Check `node.listen` at once, because waiting cannot fix a wrong value.
  if (addresses.listen.host !== addresses.host) yield* Effect.scoped(listen(addresses.listen))
  const startedNanos = yield* Clock.monotonicTimeNanos
  for (let logged: string | undefined; ;) {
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
