/**
 * grpc.health.v1: reports whether this process is serving. TiKV clients check it after a failed request and treat any
 * status other than SERVING as down (client-go then avoids the store until a check succeeds). The empty service name
 * means the whole process.
 */
import { health, services } from "@reefkv/wire"
import { type Binding, serverStream, unary } from "./Binding.ts"
import { GrpcCode } from "./GrpcStatus.ts"

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = health.HealthCheckResponse_ServingStatus

/** The most open Watch streams. Further Watch calls are rejected. */
const WATCHERS_MAX = 1_024

export interface Health {
  readonly bindings: ReadonlyArray<Binding>
  /** Notifies all watchers of a change. The initial state is serving. */
  setServing(serving: boolean): void
}

/**
 * `names` are the services besides the empty name. Check fails with NOT_FOUND for other names, as the protocol demands.
 */
export const makeHealth = (names: ReadonlyArray<string>): Health => {
  const known = new Set(["", ...names])
  const watchers = new Set<() => void>()
  let serving = true
  const status = (name: string) => (!known.has(name) ? SERVICE_UNKNOWN : serving ? SERVING : NOT_SERVING)
  return {
    bindings: [
      unary(services.Health.methods.Check, (request, reply) => {
        if (known.has(request.service)) reply.send({ status: status(request.service) })
        else reply.fail(GrpcCode.notFound, `unknown service ${JSON.stringify(request.service)}`)
      }),
      serverStream(services.Health.methods.Watch, (request, sink) => {
        if (watchers.size >= WATCHERS_MAX) {
          sink.fail(GrpcCode.resourceExhausted, `more than ${WATCHERS_MAX} health watches`)
          return
        }
        // For an unknown service the protocol demands that the stream stays open, in case the service appears later.
        // Here it never does.
        const tell = () => {
          sink.write({ status: status(request.service) })
        }
        tell()
        watchers.add(tell)
        return { cancelled: () => watchers.delete(tell) }
      })
    ],
    setServing: (next) => {
      if (next === serving) return
      serving = next
      for (const tell of watchers) tell()
    }
  }
}
