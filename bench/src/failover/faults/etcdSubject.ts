/**
 * Three processes of etcd, and a client that does better than etcd's own: it calls only a healthy member. It also repeats a put
 * that has no answer, because etcd drops one that was forwarded to a dead leader. The earlier puts stay open, for a leader that is
 * only slow.
 */
import { makeGrpcChannel } from "@reefkv/rpc"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect, Exit, Schedule, Scope } from "effect"
import { planEtcd } from "../../cluster/etcd.ts"
import { etcdName } from "../../cluster/systems.ts"
import type { Machine } from "../../process/Machine.ts"
import type { Subject } from "./Subject.ts"

const repeatMs = 200
const retryPauseMs = 20
/** As for a call of ReefKV's client. */
const timeoutMs = 15_000

export const startEtcdSubject = async (directory: string, machines: ReadonlyArray<Machine>): Promise<Subject> => {
  const { clientAddresses, leader, spawn } = planEtcd(directory, [], machines)
  const scope = Scope.makeUnsafe()
  const options = { reconnectBackoffMs: retryPauseMs, reconnectBackoffMaxMs: retryPauseMs }
  const channels = clientAddresses.map((address) =>
    Effect.runSync(Scope.provide(makeGrpcChannel(address, options), scope))
  )
  let called = channels[0]!
  const write = (key: string) => {
    const request = etcdserverpb.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(key) })
    const put = Effect.retry(called.unary(services.KV.methods.Put, request), Schedule.spaced(retryPauseMs))
    const repeated: typeof put = Effect.suspend(() => Effect.race(put, Effect.delay(repeated, repeatMs)))
    return Effect.runPromise(Effect.timeout(repeated, timeoutMs))
  }
  return {
    name: etcdName,
    children: clientAddresses.map((_, i) => spawn(i)),
    prepare: async (role) => {
      // A member answers a put when it has applied it.
      for (called of channels) await write("whole")
      const victim = ((await leader()) + (role === "nothing" ? 1 : 0)) % channels.length
      called = channels[(victim + 1) % channels.length]!
      return victim
    },
    release: async () => {},
    write,
    watch: (onChange) =>
      new Promise((resolve, reject) => {
        const allKeys = Uint8Array.of(0)
        const value = etcdserverpb.WatchCreateRequest.create({ key: allKeys, rangeEnd: allKeys })
        called
          .bidi(services.Watch.methods.Watch, {
            message: ({ events }) => (events.length > 0 ? onChange() : resolve()),
            ended: reject
          })
          .write({ requestUnion: { case: "createRequest", value } })
      }),
    problem: async () => undefined,
    closeClient: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
