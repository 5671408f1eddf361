/**
 * PD saves the time of a store's last heartbeat only every five minutes. So a new leader of PD reports running stores as
 * "Disconnected" until their next heartbeat, and `ctl` asks such a store itself before it calls the store silent.
 */
import { makeGrpcChannel } from "@reefkv/rpc"
import { health, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { PdStore } from "./pdFormats.ts"

const answerMs = 2_000
const questionsAtOnce = 64

export const lacksHeartbeats = ({ store }: PdStore): boolean => /^(Disconnected|Down)$/.test(store.state_name)

const isServing = Effect.fnUntraced(function* (address: string) {
  if (address === "") return false
  const channel = yield* makeGrpcChannel(address)
  const check = channel.unary(services.Health.methods.Check, health.HealthCheckRequest.create(), {
    timeoutMs: answerMs
  })
  return yield* Effect.match(check, {
    onSuccess: ({ status }) => status === health.HealthCheckResponse_ServingStatus.SERVING,
    onFailure: () => false
  })
}, Effect.scoped)

/** The ids of the stores that neither send heartbeats to PD nor answer a health check. */
export const silentUnderPd = (stores: ReadonlyArray<PdStore>): Effect.Effect<Array<number>> =>
  Effect.map(
    Effect.forEach(
      stores.filter(lacksHeartbeats),
      ({ store }) => Effect.map(isServing(store.address), (answers) => (answers ? [] : [store.id])),
      { concurrency: questionsAtOnce }
    ),
    (ids) => ids.flat()
  )
