/**
 * The actions that a scenario can take on regions, the scheduler, stores and the network. The methods for requests and
 * clients are in requests.ts, and those for waiting and inspecting are in stage.ts.
 */
import type { RegionStatus as KnownRegion, OperatorRequest, SchedulerServiceShape } from "@reefkv/scheduler"
import type { Frame, Hand, SimStore, WritePoint } from "@reefkv/sim"
import { compareBytes, encode, epochOf, eraftpb, formatRegion, metapb, raft_cmdpb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { type Command, Requests } from "./requests.ts"
import { againMs, bytesOf, decodeUtf8, type Led, type Of, peerOn } from "./stage.ts"

export { Asked, type AskedWrite, type Command } from "./requests.ts"
export { bytesOf, decodeUtf8, type Led, peerOn, show } from "./stage.ts"

const { AddNode, AddLearnerNode, RemoveNode } = eraftpb.ConfChangeType
export const addVoter = (peer: metapb.Peer) => raft_cmdpb.ChangePeerRequest.create({ changeType: AddNode, peer })
export const addLearner = (peer: metapb.Peer) =>
  raft_cmdpb.ChangePeerRequest.create({ changeType: AddLearnerNode, peer })
export const remove = (peer: metapb.Peer) => raft_cmdpb.ChangePeerRequest.create({ changeType: RemoveNode, peer })
export const change = (...changes: ReadonlyArray<raft_cmdpb.ChangePeerRequest>): Command => ({
  type: "changePeers",
  changes
})
export const splitAt = (...keys: ReadonlyArray<string>): Command => ({ type: "split", splitKeys: keys.map(bytesOf) })

/** True if the scheduler's region has the epoch of `region`. */
export const hasEpochOf =
  (region: metapb.Region) =>
  (known: { readonly region: metapb.Region | undefined }): boolean =>
    known.region !== undefined &&
    epochOf(known.region).version === epochOf(region).version &&
    epochOf(known.region).confVer === epochOf(region).confVer
/** Returns the region id if the frame is a region heartbeat to the scheduler, and undefined for any other frame. */
export const heartbeatOf = ({ label }: Frame): number | undefined =>
  label.startsWith("heartbeat ") ? Number(label.slice("heartbeat ".length)) : undefined

export class Steps extends Requests {
  /** Called after the plot. Ends all faults, resumes scheduling, and writes a key in the first and in the last region. */
  end(): void {
    const { cluster } = this
    this.hand(undefined)
    cluster.network.release()
    this.wires.end()
    cluster.network.heal()
    for (const store of this.stores) {
      store.host.resume()
      store.disk.disarm()
      if (store.wanted) this.start(store)
    }
    cluster.scheduler.start()
    this.until("the scheduler is up", () => cluster.scheduler.service !== undefined)
    this.haltScheduling(false)
    for (const key of ["a-last", "z-last"]) {
      this.put(key, "last")
      this.mustGet(key, "last")
    }
    this.recordUnknownWrites()
  }

  // ---- regions

  /** Splits a region at all these keys in one batch split. Each key becomes the start of a region. */
  split(...keys: ReadonlyArray<string>): void {
    const first = bytesOf(keys[0]!)
    this.mustAdmin(
      `split at ${keys.join(", ")}`,
      keys[0]!,
      () => splitAt(...keys),
      ({ startKey }) => compareBytes(startKey, first) === 0
    )
  }
  /** Like `split`, but waits for the leaders of all regions of the split, and returns them in key order. */
  splitInto(...keys: ReadonlyArray<string>): Array<Led> {
    const { startKey } = this.region(keys[0]!)
    this.split(...keys)
    return [startKey.length === 0 ? "!" : decodeUtf8(startKey), ...keys].map((key) => this.leader(key))
  }
  transferLeader(key: string, to: SimStore): void {
    this.insist(`the leader of ${key} moves to ${to.host.name}`, () => {
      const { store, region } = this.leader(key)
      if (store === to) return true
      const peer = peerOn(region, to)
      if (peer === undefined) throw this.world.fail(`${formatRegion(region)} has no peer on ${to.host.name}`)
      this.admin(store, region, { type: "transferLeader", peer })
      this.forMs(2 * againMs)
      return this.leader(key).store === to
    })
  }
  /** Adds a voter or a learner, with a peer id that the scheduler allocates. */
  addPeer(key: string, store: SimStore, role: metapb.PeerRole = metapb.PeerRole.Voter): metapb.Peer {
    const peer = metapb.Peer.create({ id: this.newId(), storeId: store.storeId, role })
    const command = change(role === metapb.PeerRole.Learner ? addLearner(peer) : addVoter(peer))
    this.mustAdmin(
      `a peer on ${store.host.name}`,
      key,
      () => command,
      ({ peers }) => peers.some(({ id }) => id === peer.id)
    )
    return peer
  }
  /** Adds a learner, and makes it a voter when it has the data. */
  addCaughtUp(key: string, store: SimStore): metapb.Peer {
    const learner = this.addPeer(key, store, metapb.PeerRole.Learner)
    const { id } = this.region(key)
    this.until(`${store.host.name} has the data of region ${id}`, () => {
      const led = this.leads(id)
      return led !== undefined && (this.status(store, id)?.appliedIndex ?? 0) >= led.status.commitIndex
    })
    return this.promote(key, learner)
  }
  /** Makes a learner a voter. */
  promote(key: string, learner: metapb.Peer): metapb.Peer {
    const voter = { ...learner, role: metapb.PeerRole.Voter }
    this.mustAdmin(
      `peer ${voter.id} is a voter`,
      key,
      () => change(addVoter(voter)),
      ({ peers }) => peers.some(({ id, role }) => id === voter.id && role === voter.role)
    )
    return voter
  }
  /** Removes the store's peer, whatever its id. A leader transfers its leadership first. */
  removePeer(key: string, store: SimStore): void {
    const peer = peerOn(this.region(key), store)
    if (peer === undefined) return
    const other = this.followers(key).find(({ host }) => host.isUp)
    if (this.leader(key).store === store && other !== undefined) this.transferLeader(key, other)
    this.mustAdmin(
      `${store.host.name} has no peer`,
      key,
      () => change(remove(peer)),
      ({ peers }) => !peers.some(({ id }) => id === peer.id)
    )
  }

  // ---- the scheduler

  /** Asks the running scheduler, and waits for the answer. */
  scheduler<A>(what: string, question: (service: SchedulerServiceShape) => Effect.Effect<A, unknown>): A {
    const { group, scheduler } = this.cluster
    let answer: { readonly value: A } | undefined
    let asked: unknown
    this.run.until(what, () => {
      if (answer !== undefined) return undefined
      // Ask again after a failover, because a request can be lost together with the group's leader.
      if (asked === undefined || (group !== undefined && asked !== scheduler.service)) {
        asked = scheduler.service
        scheduler.ask((service) =>
          Effect.tap(question(service), (value) =>
            Effect.sync(() => {
              answer = { value }
            })
          )
        )
      }
      return "no answer yet"
    })
    return answer!.value
  }
  newId(): number {
    return this.scheduler("an id", (service) => service.allocId(1))
  }
  haltScheduling(halt: boolean): void {
    this.scheduler("scheduling is switched", (service) => service.updateConfig({ haltScheduling: halt }))
  }
  operator(request: OperatorRequest): void {
    this.scheduler(`operator ${request.kind}`, (service) => service.addOperator(request))
  }
  /** True when the scheduler accepts the operator. */
  tryOperator(request: OperatorRequest): boolean {
    return this.scheduler(`operator ${request.kind}`, (service) =>
      Effect.match(service.addOperator(request), { onSuccess: () => true, onFailure: () => false })
    )
  }
  /** All regions as the last accepted heartbeats described them. */
  known(): ReadonlyArray<KnownRegion> {
    return this.scheduler("the scheduler's regions", (service) => service.regions)
  }
  knownRegion(regionId: number): KnownRegion | undefined {
    return this.known().find(({ region }) => region?.id === regionId)
  }
  /** The scheduler's response to a client that asks for the region of a key, or for a region id. */
  routeTo(of: Of): metapb.Region | undefined {
    return this.scheduler(`the region of ${of}`, (service) =>
      typeof of === "string" ? service.getRegion(bytesOf(of)) : service.getRegionById(of)
    )?.region
  }
  /** Polls the scheduler every few milliseconds, until `holds` returns true for its regions. */
  untilKnown(what: string, holds: (regions: ReadonlyArray<KnownRegion>) => boolean, boundMs?: number): void {
    this.insist(what, () => holds(this.known()), boundMs)
  }
  /** Like `untilKnown`, but for a single region. */
  untilReported(regionId: number, holds: (known: KnownRegion) => boolean, boundMs?: number): void {
    const isReported = (all: ReadonlyArray<KnownRegion>) => all.some((one) => one.region?.id === regionId && holds(one))
    this.untilKnown(`the scheduler knows region ${regionId} as it is`, isReported, boundMs)
  }

  // ---- stores

  start(store: SimStore): void {
    store.start()
    this.untilRunning(store)
  }
  untilRunning(store: SimStore): void {
    this.until(`${store.host.name} runs`, () => store.running?.handle.phase === "running")
  }
  restart(store: SimStore): void {
    this.kill(store)
    this.start(store)
  }
  /** Cuts the power of all stores, and then starts them again. */
  restartAll(): void {
    for (const store of this.rng.shuffle(this.stores)) this.kill(store)
    for (const store of this.rng.shuffle(this.stores)) this.start(store)
  }
  /** The store loses power inside one of its next writes, before or after the write took effect. */
  crashAtWrite(
    store: SimStore,
    points: ReadonlyArray<WritePoint | undefined> = [undefined, "append", "write", "sync"],
    crash: () => void = () => this.kill(store)
  ): void {
    store.disk.crashAt(this.rng.pick(points), this.rng.pick(["before", "after"]), crash)
  }
  /** A graceful stop. */
  stop(store: SimStore): void {
    this.run.wait<true>(`${store.host.name} stops`, (done) => store.stop(() => done(true)))
  }
  /** kill -9. With `power` it is a power loss, which can remove unsynced writes. */
  kill(store: SimStore, power = true): void {
    store.kill(power)
  }
  /** Cuts the store's power now and restarts it after `downMs`. The scenario continues meanwhile. */
  powerCycle(store: SimStore, downMs: number): void {
    store.kill(true)
    this.world.after(downMs, undefined, () => store.start())
  }

  // ---- the network

  /** Disconnects the store from all other stores, but not from clients and the scheduler. */
  isolate(store: SimStore): void {
    this.partition(
      [store],
      this.stores.filter((one) => one !== store)
    )
  }
  /** Disconnects the store from all other stores and from the scheduler, but not from clients. */
  cutOff(store: SimStore): void {
    const { scheduler, network } = this.cluster
    this.isolate(store)
    network.partition([[store.host], [scheduler.host]])
  }
  partition(...sides: ReadonlyArray<ReadonlyArray<SimStore>>): void {
    this.world.log(`partition ${sides.map((side) => side.map(({ host }) => host.name).join(" ")).join(" | ")}`)
    this.cluster.network.partition(sides.map((side) => side.map(({ host }) => host)))
  }
  /** Cuts the link from one store to another, in that direction only. */
  cut(from: SimStore, to: SimStore): void {
    this.cluster.network.cut(from.host, to.host)
  }
  heal(): void {
    this.world.log("heal")
    this.cluster.network.heal()
  }
  /**
   * Sets a hook that decides for each network frame whether it passes, is lost or is held. Held frames wait for
   * `network.release`. Passing undefined removes the hook.
   */
  hand(decide: ((frame: Frame) => Hand) | undefined): void {
    this.cluster.network.hand = decide
  }
  /** Delivers a previously observed Raft message again. */
  resend(message: raft_serverpb.RaftMessage): void {
    const to = this.cluster.storeOf(message.toPeer!.storeId)
    if (to !== undefined) this.wires.deliver(to, encode(raft_serverpb.RaftMessage, message))
  }
}
