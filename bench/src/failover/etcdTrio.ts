/**
 * Three processes of etcd, and the client that gives it the shortest pause: it calls a member that stays up, and sends a put
 * again after a short time, because etcd drops one that was forwarded to a dead leader.
 */
import { makeGrpcChannel } from "@reefkv/rpc"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect, Exit, Schedule, Scope } from "effect"
import { settleTimeoutMs } from "../cluster/control.ts"
import { planEtcd } from "../cluster/etcd.ts"
import { etcdName } from "../cluster/systems.ts"
import type { Trio } from "./Trio.ts"

const attemptMs = 100
const retryPauseMs = 5

export const startEtcdTrio = (directory: string): Trio => {
  const { clientAddresses, leader, spawn } = planEtcd(directory)
  const scope = Scope.makeUnsafe()
  const options = { reconnectBackoffMs: 20, reconnectBackoffMaxMs: 20 }
  const channels = clientAddresses.map((address) =>
    Effect.runSync(Scope.provide(makeGrpcChannel(address, options), scope))
  )
  let called = 0
  const put = (at: () => number, text: string) => {
    const request = etcdserverpb.PutRequest.create({ key: Buffer.from(text), value: Buffer.from(text) })
    return Effect.suspend(() => channels[at()]!.unary(services.KV.methods.Put, request, { timeoutMs: attemptMs })).pipe(
      Effect.retry(Schedule.spaced(retryPauseMs).pipe(Schedule.upTo({ duration: settleTimeoutMs }))),
      Effect.mapError((error) => new Error(`etcd's member ${at()} takes no put: ${error.message}`)),
      Effect.runPromise
    )
  }
  return {
    name: etcdName,
    children: clientAddresses.map((_, i) => spawn(i)),
    spawn,
    write: (key) => put(() => called, key),
    chooseVictim: async () => {
      // A member answers a put when it has applied it.
      for (const i of channels.keys()) await put(() => i, "whole")
      const victim = await leader()
      called = (victim + 1) % channels.length
      return victim
    },
    closeClient: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
