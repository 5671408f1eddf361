/** Scenarios in which the leader of the scheduler group fails. Most of these failures have happened to TiKV's PD. */

import { type KvError, pdClientOver } from "@reefkv/client"
import type { GrpcError } from "@reefkv/rpc"
import type { SimMember } from "@reefkv/sim"
import { connectToPd, memberChannel } from "@reefkv/sim"
import { composeTimestamp, etcdserverpb, type Method, pdpb, services } from "@reefkv/wire"
import { Clock, Effect, type Exit } from "effect"
import { LeaseLife } from "../../../checkers/LeaseLife.ts"
import { isRefusal } from "../../group/Caller.ts"
import { bytesOf } from "../../group/Client.ts"
import { followingTimestamps } from "../../group/counters.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

const { KV, Lease, PD, Watch } = services
const options = { members: 3, stores: 3, scheduler: { tsoSaveIntervalMs: 50 } }
/** The time limit of a failover, which allows for two elections and for the client to find the new leader. */
const failoverMs = 2_500

const groupOf = (s: Steps) => s.cluster.group!
const channelTo = ({ cluster }: Steps, { host }: SimMember) => memberChannel(cluster.clients, host, cluster.rpc)
const headerOf = (s: Steps) => pdpb.RequestHeader.create({ clusterId: groupOf(s).clusterId ?? 0n })

const send = <Request, Response>(
  s: Steps,
  to: SimMember,
  method: Method<Request, Response>,
  request: Partial<Request>,
  done: (answer: Response | undefined, error?: GrpcError) => void
): void => {
  const call = channelTo(s, to).unary(method, method.request.create(request), { timeoutMs: 5_000 })
  s.cluster.clients.fork(Effect.match(call, { onSuccess: done, onFailure: (error) => done(undefined, error) }))
}
const call = <Request, Response>(
  s: Steps,
  to: SimMember,
  method: Method<Request, Response>,
  request: Partial<Request>
) => s.run.wait<Response | undefined>(method.name, (done) => send(s, to, method, request, done))

const isolate = (s: Steps, { host }: SimMember): void =>
  s.cluster.network.partition([[host], groupOf(s).hosts.filter((one) => one !== host)])
const untilReplaced = (s: Steps, old: SimMember): SimMember => {
  s.until("another member serves", () => groupOf(s).leader !== old && groupOf(s).service !== undefined)
  return groupOf(s).leader
}

/**
 * Builds a scenario in which a client that follows the leader must get timestamps again while a fault lasts. `fault`
 * starts the fault and returns a function that ends it.
 */
const timestampsGoOn = (what: string, fault: (s: Steps, leader: SimMember) => () => void): Scenario => ({
  what,
  options,
  plot: (s) => {
    const { cluster, run, world } = s
    const client = followingTimestamps(run)
    let isOver = false
    world.repeat(() => (isOver ? undefined : client.everyMs), client.act)
    run.forMs(200)
    const end = fault(s, groupOf(s).leader)
    // Wait until the old leader's reserved timestamp window has run out, so that timestamps from it are not counted.
    run.forMs(300)
    const { count } = cluster.timestamps
    run.until("timestamps go on", () => (cluster.timestamps.count > count + 5 ? undefined : "too few"), failoverMs)
    isOver = true
    end()
  }
})

export const failover: Scenarios = {
  "group/leader-dies": timestampsGoOn("timestamps go on after the death of the leader", (_, leader) => {
    leader.wanted = false
    leader.kill(true)
    return () => {
      leader.wanted = true
    }
  }),
  "group/leader-disk-full": timestampsGoOn(
    "a leader that cannot save its window steps down (tikv/pd#499)",
    (s, leader) => {
      // Also fill the disk of a random member, which may become the first successor.
      const full = [leader, s.rng.pick(groupOf(s).members)]
      for (const { disk } of full) disk.full = true
      return () => {
        for (const { disk } of full) disk.disarm()
      }
    }
  ),
  "group/leader-disk-hangs": timestampsGoOn("a leader whose disk hangs is replaced", (_, { disk }) => {
    disk.stallLogMs = 2 * failoverMs
    return () => disk.disarm()
  }),
  "group/leader-hidden": timestampsGoOn(
    "timestamps go on if only the other members reach the leader (tikv/pd#6403)",
    ({ cluster: { clients, network } }, { host }) => {
      network.partition([[host], [clients]])
      return () => network.heal()
    }
  ),
  "group/transfers-in-a-row": timestampsGoOn("many transfers leave a leader that serves (tikv/pd#5742)", (s) => {
    const before = groupOf(s).failovers
    s.until("the leadership has moved ten times", () => {
      groupOf(s).leader.run((member) => member.transferLeader())
      return groupOf(s).failovers >= before + 10
    })
    return () => {}
  }),

  "group/paused-leader": {
    what: "a deposed leader gives no timestamp from the rest of its window, on a new stream or on an open one",
    options: { ...options, scheduler: { tsoSaveIntervalMs: 1_000 } },
    plot: (s) => {
      const { cluster, run, world } = s
      const old = groupOf(s).leader
      const request = pdpb.TsoRequest.create({ header: headerOf(s), count: 1 })
      let floor = 0n
      let answers = 0
      const answered = (answer: pdpb.TsoResponse | undefined): void => {
        answers++
        const { logical, physical } = answer?.timestamp ?? {}
        if (physical !== undefined) cluster.timestamps.onAnswer(world, floor, composeTimestamp(physical, logical!), 1)
      }
      // Let the leader's timestamp window grow, which it does as the term gets older. Then set the other members'
      // clocks ahead, so that the successor need not wait for the end of that window.
      run.forMs(1_000)
      for (const host of groupOf(s).hosts) if (host !== old.host) host.wallSkewMs = 10_000
      const stream = channelTo(s, old).bidi(PD.methods.Tso, { message: answered, ended: () => answered(undefined) })
      stream.write(request)
      s.until("the first timestamp", () => answers === 1)
      old.host.pause()
      isolate(s, old)
      answered(call(s, untilReplaced(s, old), PD.methods.Tso, request))
      floor = cluster.timestamps.floor()
      stream.write(request)
      send(s, old, PD.methods.Tso, request, answered)
      run.forMs(20)
      old.host.resume()
      s.until("the old leader has answered", () => answers === 4)
    }
  },

  "group/watch-ends-with-its-term": {
    what: "a watch on a deposed leader ends, so that its client can go on at the successor",
    options,
    plot: (s) => {
      const old = groupOf(s).leader
      const seen: Array<string> = []
      const value = etcdserverpb.WatchCreateRequest.create({ key: bytesOf("key") })
      channelTo(s, old)
        .bidi(Watch.methods.Watch, { message: () => seen.push("created"), ended: () => seen.push("ended") })
        .write({ requestUnion: { case: "createRequest", value } })
      s.until("the watch is created", () => seen.includes("created"))
      isolate(s, old)
      untilReplaced(s, old)
      s.until("the watch has ended", () => seen.includes("ended"), failoverMs)
    }
  },

  "group/revocation-lost-with-the-leader": {
    what: "no client learns that a lease is gone before its revocation is committed",
    options,
    plot: (s) => {
      const old = groupOf(s).leader
      const [id, key] = [7n, bytesOf("lock")]
      const life = new LeaseLife(s.world, id, 0)
      call(s, old, Lease.methods.LeaseGrant, { id, ttl: 600n })
      call(s, old, KV.methods.Put, { key, lease: id })
      isolate(s, old)
      send(s, old, Lease.methods.LeaseRevoke, { id }, () => {})
      s.run.forMs(10)
      const [ofTtl, ofList, ofRenewal] = [life.ask("its TTL"), life.ask("the list"), life.ask("a renewal")]
      send(s, old, Lease.methods.LeaseTimeToLive, { id }, (answer) => answer && ofTtl(answer.ttl >= 0n))
      send(s, old, Lease.methods.LeaseLeases, {}, (answer) => answer && ofList(answer.leases.length > 0))
      channelTo(s, old)
        .bidi(Lease.methods.LeaseKeepAlive, { message: ({ ttl }) => ofRenewal(ttl > 0n), ended: () => {} })
        .write({ id })
      const found = call(s, untilReplaced(s, old), KV.methods.Range, { key })
      s.assert(found?.kvs.length === 1, "the successor does not have the key")
      life.ask("a read of its key")(true)
    }
  },

  "group/write-outlives-its-leader": {
    what: "a write that a deposed leader has proposed does not fail as one that had no effect",
    options,
    plot: (s) => {
      const old = groupOf(s).leader
      const key = bytesOf("key")
      for (const host of groupOf(s).hosts) s.cluster.network.cut(host, old.host)
      const error = s.run.wait<GrpcError | undefined>("the put", (done) =>
        send(s, old, KV.methods.Put, { key }, (_, failure) => done(failure))
      )
      s.assert(call(s, untilReplaced(s, old), KV.methods.Range, { key })?.kvs.length === 1, "the put was not committed")
      s.assert(error !== undefined && !isRefusal(error), `the put has ended with: ${error?.message}`)
    }
  },

  "group/deadline-during-an-election": {
    what: "a call without a leader ends at its deadline, also if rounding leaves less of it than a timer can wait",
    options,
    plot: (s) => {
      const { clients, rpc, scheduler } = s.cluster
      const asked = Effect.gen(function* () {
        const connection = yield* connectToPd(clients, scheduler, rpc, scheduler.clusterId)
        const pd = yield* pdClientOver(connection, { timeoutMs: 0, refusedMs: 0 })
        // Start a first call, so that the search for the leader is already in progress when the second call begins.
        yield* Effect.forkScoped(pd.gcSafePoint(Number.POSITIVE_INFINITY), { startImmediately: true })
        const nowMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
        return yield* Effect.flip(pd.gcSafePoint(nowMs + 1e-9))
      })
      const exit = s.run.wait<Exit.Exit<KvError, unknown>>("the call", (done) =>
        clients.fork(Effect.scoped(asked)).addObserver(done)
      )
      s.assert(exit._tag === "Success" && exit.value.reason === "unavailable", `the call has ended with ${exit}`)
    }
  },

  "group/wiped-founder-alone": {
    what: "the first member founds no second cluster when it has lost its directory and reaches no other one",
    options,
    plot: (s) => {
      const group = groupOf(s)
      const first = group.processes[0]!
      isolate(s, first)
      group.operator.wipe(first, 0)
      s.run.forMs(3_000)
      s.assert(first.running?.clusterId() === 0n, "the empty member has a cluster")
    }
  }
}
