/** The texts and advice for stores that are silent or unknown, share an address, or are too few. */
import { counted } from "@reefkv/wire"
import { duration, listOf } from "../common/words.ts"
import type { Problem } from "../contract/Problem.ts"
import { problem } from "./problem.ts"
import type { Survey } from "./Survey.ts"
import { silenceAdvice } from "./silenceAdvice.ts"
import { machineOf } from "./storeFaults.ts"

export function* findSilentStores(survey: Survey): Iterable<Problem> {
  const { livenessOf, members, nowMs } = survey
  for (const store of members) {
    const liveness = livenessOf(store)
    if (liveness === "alive") {
      // Report a stopping store at once. A script that restarts the stores in turn would otherwise stop the next store
      // before the missing heartbeats are noticed.
      if (store.stats?.isStopping === true) {
        const advice = store.meta.isVolatile
          ? "Its data is in memory. Start a new store at its address, and wait until that has its replicas before you stop another machine."
          : "Start it again before you stop another machine."
        yield problem("silent-store", `store ${store.meta.id} is stopping`, advice, {
          storeIds: [store.meta.id],
          machine: machineOf(store)
        })
      }
      continue
    }
    const silentMs = nowMs - store.heardMs + store.silentBeforeMs
    yield problem(
      "silent-store",
      `store ${store.meta.id} has sent no heartbeat for ${duration(silentMs)}`,
      silenceAdvice(survey, store, silentMs),
      { storeIds: [store.meta.id], machine: machineOf(store) }
    )
  }
}

export function* findUnknownStores({ regions }: Survey): Iterable<Problem> {
  for (const id of regions.unknownStores) {
    yield problem(
      "silent-store",
      `store ${id} has replicas, but has not joined this scheduler`,
      `Start it with its data directory. If it is lost, \`ctl remove-store ${id} --lost\` lets other stores replace its replicas.`,
      { storeIds: [id] }
    )
  }
}

export function* findSharedAddresses({ livenessOf, members }: Survey): Iterable<Problem> {
  const alive = members.filter((store) => livenessOf(store) === "alive")
  for (const [address, sharing] of Map.groupBy(alive, ({ meta }) => meta.address)) {
    if (sharing.length === 1) continue
    const storeIds = sharing.map(({ meta }) => meta.id)
    yield problem(
      "shared-address",
      `${listOf(storeIds.map((id) => `store ${id}`))} have the same address, ${address}`,
      "Start each with a `server.advertise-addr` of its own.",
      { count: storeIds.length, storeIds }
    )
  }
}

export function* findTooFewStores({ config, staying }: Survey): Iterable<Problem> {
  if (staying.length < config.maxReplicas) {
    const more = config.maxReplicas - staying.length
    yield problem(
      "too-few-stores",
      `${counted(config.maxReplicas, "replica needs", "replicas need")} ${counted(config.maxReplicas, "store")}, and there ${staying.length === 1 ? "is 1" : `are ${staying.length}`}`,
      `Start ${more} more ${more === 1 ? "store" : "stores"}, or lower max-replicas.`
    )
  }
}
