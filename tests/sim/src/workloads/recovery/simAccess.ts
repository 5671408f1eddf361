/**
 * Connects `ctl unsafe remove-failed-stores` to a simulated cluster. Its gRPC calls cross the simulated network and
 * reach the stores' real handlers. Its HTTP requests take a moment, and get the JSON of the real routes.
 */
import { type ClusterAccess, CtlError } from "@reefkv/ctl"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { recoveryBindings, regionJson, replicaJson, storeJson } from "@reefkv/server"
import { memberChannel, memberHandlers, type SimStore } from "@reefkv/sim"
import { decode, encode, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Steps } from "../scenarios/steps.ts"

const schedulerAnswerMs = 2_000
/** A small page, so that the command needs several. */
const pageReplicas = 3
const lateMsMax = 2_500

const unavailable = (message: string) => new CtlError({ message, reason: "unavailable" })
const changes: ReadonlySet<string> = new Set(Object.values(services.Recovery.methods).map(({ path }) => path))

const askScheduler = <A>(
  { cluster }: Steps,
  question: (service: SchedulerServiceShape) => Effect.Effect<A, { readonly message: string }>
): Effect.Effect<A, CtlError> =>
  Effect.callback<A, CtlError>((resume) => {
    const answer = (result: Effect.Effect<A, CtlError>) =>
      void cluster.world.after(0.5, cluster.clients, () => resume(result))
    cluster.scheduler.ask((service) =>
      Effect.match(question(service), {
        onSuccess: (value) => answer(Effect.succeed(value)),
        onFailure: ({ message }) => answer(Effect.fail(new CtlError({ message })))
      })
    )
  }).pipe(Effect.timeoutOrElse({ duration: schedulerAnswerMs, orElse: () => unavailable("no scheduler answers") }))

/** Adds the service `Recovery` to a running store, until its process ends. */
const serveRecovery = (s: Steps, { host, running }: SimStore, clusterId: bigint): void => {
  if (running === undefined) return
  const { rpc, scheduler } = s.cluster
  const allocId = Effect.callback<number>((resume) =>
    scheduler.ask((service) =>
      Effect.map(service.allocId(1), (id) => s.world.after(0.5, host, () => resume(Effect.succeed(id))))
    )
  )
  const serve = Effect.flatMap(
    recoveryBindings({ clusterId, router: running.router, scheduler: { allocId } }),
    (all) => {
      rpc.serve(host, memberHandlers(host, all, rpc))
      return Effect.never
    }
  )
  s.world.after(0, host, () => host.fork(Effect.scoped(serve)))
}

/** With the probability `repeats`, a request that changes a store arrives a second time, up to `lateMsMax` later. */
export const simAccess = (s: Steps, repeats = 0): ClusterAccess => {
  const { cluster, world } = s
  const rng = world.rng(`recovery requests at ${world.nowMs}`)
  const clusterId = s.scheduler("the cluster's id", (service) => Effect.succeed(service.clusterId))
  for (const store of cluster.runningStores) serveRecovery(s, store, clusterId)
  s.forMs(1)
  const allStores = Effect.map(
    askScheduler(s, (service) => service.stores),
    (all) => all.map(storeJson)
  )
  const find = (id: number) => Effect.map(allStores, (all) => all.find(({ store }) => store.id === id))
  return {
    clusterId: Effect.succeed(clusterId),
    stores: Effect.map(allStores, (all) => all.filter(({ store }) => store.state_name !== "Tombstone")),
    store: (id) => Effect.flatMap(find(id), (one) => (one ? Effect.succeed(one) : unavailable(`no store ${id}`))),
    isUnknownStore: (id) => Effect.map(find(id), (one) => one === undefined),
    buryStore: (id) => askScheduler(s, (service) => service.removeStore(id, { force: true, acceptsUnknown: true })),
    regions: Effect.map(
      askScheduler(s, (service) => service.regions),
      (all) => all.map(regionJson)
    ),
    answers: ({ store }) => Effect.sync(() => cluster.storeOf(store.id)?.running !== undefined),
    replicas: Effect.fnUntraced(function* ({ store }, from) {
      yield* Effect.sleep(rng.between(1, 4))
      const router = cluster.storeOf(store.id)?.running?.router
      if (router === undefined) return yield* unavailable(`store ${store.id} does not answer`)
      const all = router.regions().map(replicaJson)
      return all.filter(({ start_key }) => start_key >= from).slice(0, pageReplicas)
    }),
    call: Effect.fnUntraced(function* ({ store }, method, request, timeoutMs) {
      const to = cluster.storeOf(store.id)!.host
      if (changes.has(method.path)) {
        const send = memberChannel(cluster.clients, to, cluster.rpc).unary(method, request, { timeoutMs })
        if (rng.chance(repeats)) {
          s.run.count("repeatedRequests")
          // No process waits for the answer to the copy.
          world.after(rng.double() ** 3 * lateMsMax, cluster.clients, () => cluster.clients.fork(Effect.exit(send)))
        }
        return yield* Effect.mapError(send, ({ message }) => unavailable(`store ${store.id}: ${message}`))
      }
      const end = yield* cluster.rpc.ask(cluster.clients, to, method.path, encode(method.request, request), timeoutMs)
      if (end._tag !== "Answered") return yield* unavailable(`store ${store.id}: ${end._tag}`)
      return decode(method.response, end.bytes)
    }),
    nowMs: () => world.nowMs
  }
}
