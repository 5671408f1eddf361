/**
 * Decides when the cluster can rely on a node that has started, so that a rolling deploy may stop the next node. All of
 * these conditions must hold:
 *
 * 1. The scheduler group has all its voters, and its leader receives messages from this node's scheduler and stores.
 * 2. No replica is left on a store that this node had before its volume was replaced.
 * 3. No region lacks a voter that this node could hold. Voters are added in pairs, so a learner is enough while the
 *    other node of the pair is silent or has not joined.
 * 4. Each of this node's voters, and each such learner, has the log entries that were committed at the first check.
 * 5. The stores with which this node shares regions can reach it. They cannot while their DNS cache has its old
 *    address.
 *
 * A dead node does not keep this node waiting, because the other nodes must be able to restart and serve without it.
 * The check uses only routes that released versions have, because the leader may run such a version during an upgrade.
 */
import { votersAmong } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect, Option, Schema, Semaphore } from "effect"
import { type AskPort, type NoAnswer, whyNotReady } from "./askPort.ts"
import { tenureOf } from "./tenure.ts"

const schedulerVotersMax = 5
const storesAskedAtOnce = 8

const Status = Schema.Struct({
  problems: Schema.optional(Schema.Array(Schema.Struct({ change: Schema.optional(Schema.String) }))),
  schedulers: Schema.Array(Schema.Struct({ address: Schema.String, role: Schema.String, is_silent: Schema.Boolean })),
  regions: Schema.Struct({ replicas_wanted: Schema.Number })
})
const Store = Schema.Struct({
  id: Schema.Number,
  address: Schema.String,
  node_address: Schema.optional(Schema.String),
  status_address: Schema.String,
  state_name: Schema.String
})
const Stores = Schema.Struct({ stores: Schema.Array(Schema.Struct({ store: Store })) })
const Peer = Schema.Struct({ id: Schema.Number, store_id: Schema.Number, role_name: Schema.String })
const Region = Schema.Struct({
  id: Schema.Number,
  peers: Schema.Array(Peer),
  pending_peers: Schema.optional(Schema.Array(Peer))
})
const Regions = Schema.Struct({ regions: Schema.Array(Region) })
const Replica = Schema.Struct({
  id: Schema.Number,
  peer_id: Schema.Number,
  start_key: Schema.String,
  role: Schema.String,
  commit_index: Schema.Number,
  last_index: Schema.Number
})
const Replicas = Schema.Struct({ count: Schema.Number, regions: Schema.Array(Replica) })

type Store = typeof Store.Type
type Region = typeof Region.Type
type Replica = typeof Replica.Type

export interface OwnNode {
  readonly address: string
  /** The addresses of `node.peers`. */
  readonly peers?: ReadonlyArray<string>
  /** `storeId` is the node's first store, and `links` returns that store's measurements of its network links. */
  readonly storeId: number
  readonly links: () => ReadonlyArray<Pick<metapb.LinkReport, "storeId" | "roundTripMs">>
}

const isUp = ({ state_name }: Store): boolean => state_name === "Up"
const votersOf = ({ peers }: Region) => peers.filter(({ role_name }) => role_name !== "Learner")
const regionsText = (regions: ReadonlyArray<Region>): string =>
  regions.length === 1 ? `region ${regions[0]?.id}` : `${regions.length} regions`

const whyNoSeat = ({ schedulers }: typeof Status.Type, address: string): string | undefined => {
  const heard = schedulers.filter(({ is_silent }) => !is_silent)
  if (schedulers.some((one) => one.address === address && one.is_silent))
    return "the leader receives no responses from its scheduler"
  const voters = schedulers.filter(({ role }) => role !== "learner").length
  return voters < votersAmong(Math.min(heard.length, schedulerVotersMax))
    ? `only ${voters} of the schedulers vote`
    : undefined
}

/** Lists all replicas of a store, page by page. Each page begins with the last region of the previous page. */
const replicasAt = Effect.fnUntraced(function* (ask: AskPort, { status_address }: Store) {
  const replicas = new Map<number, Replica>()
  for (let from = ""; ;) {
    const { count, regions } = yield* ask(status_address, `/regions?from=${from}`, Replicas)
    for (const replica of regions) replicas.set(replica.peer_id, replica)
    const last = regions.at(-1)?.start_key ?? from
    if (replicas.size >= count || last === from) return [...replicas.values()]
    from = last
  }
})

/**
 * Returns an effect that checks the node. The effect yields the reason to keep waiting, or undefined once the node has
 * caught up. From then on it yields undefined without further requests.
 */
export const makeCatchUp = Effect.fnUntraced(function* (ask: AskPort, node: OwnNode) {
  const { peers: listed = [] } = node
  const isPermanent = tenureOf(node.address, listed, false) === metapb.Tenure.Permanent
  /**
   * The log index that each of this node's peers must reach, by peer id. A target is fixed at the first check, because
   * under load a follower is always a few entries behind the current index.
   */
  const targets = new Map<number, number>()

  const lagging = Effect.fnUntraced(function* (
    regions: ReadonlyArray<Region>,
    own: ReadonlyArray<Store>,
    others: ReadonlyArray<Store>
  ) {
    const ownPeer = (region: Region) =>
      [...votersOf(region), ...region.peers].find(({ store_id }) => own.some(({ id }) => id === store_id))
    const asked = new Set(
      regions.flatMap((region) =>
        targets.has(ownPeer(region)?.id ?? 0) ? [] : region.peers.map((one) => one.store_id)
      )
    )
    // Ignore stores that do not answer, because a firewall may block their status ports. It is then enough that the
    // local replica has received its data.
    const answers = yield* Effect.forEach(
      others.filter(({ id }) => asked.has(id)),
      (store) => Effect.option(replicasAt(ask, store)),
      { concurrency: storesAskedAtOnce }
    )
    const elsewhere = Map.groupBy(
      answers.flatMap((answer) => Option.getOrElse(answer, () => [])),
      ({ id }) => id
    )
    const here = new Map(
      (yield* Effect.forEach(own, (store) => replicasAt(ask, store))).flat().map((one) => [one.peer_id, one])
    )
    return regions.filter((region) => {
      const peerId = ownPeer(region)?.id
      if (peerId === undefined) return false
      // Without an answer from another store, the scheduler's record still shows that the peer needs a snapshot.
      const hasTarget = targets.has(peerId) || elsewhere.has(region.id)
      if (!hasTarget && region.pending_peers?.some(({ id }) => id === peerId)) return true
      const target =
        targets.get(peerId) ?? Math.max(0, ...(elsewhere.get(region.id) ?? []).map((one) => one.commit_index))
      targets.set(peerId, target)
      const { last_index = 0, role = "" } = here.get(peerId) ?? {}
      return last_index < Math.max(1, target) || role === "applying snapshot" || role === "damaged"
    })
  })

  const look: Effect.Effect<string | undefined, NoAnswer> = Effect.gen(function* () {
    // Ask this node's scheduler first. Until an empty scheduler has joined, the group's status still lists its
    // predecessor under the same address.
    const { reason: ofScheduler } = yield* whyNotReady(ask, node.address)
    if (ofScheduler !== undefined) return ofScheduler
    const status = yield* ask(node.address, "/status", Status)
    const noSeat = whyNoSeat(status, node.address)
    if (noSeat !== undefined) return noSeat
    const { stores } = yield* ask(node.address, "/pd/api/v1/stores?state=0&state=1&state=2", Stores)
    const all = stores.map(({ store }) => store)
    const isOwn = ({ node_address }: Store) => node_address === node.address
    const first = all.find(({ id }) => id === node.storeId)
    // A store that is being removed need not catch up, because its replicas are moving away.
    if (first?.state_name === "Offline") return undefined
    if (first === undefined || !isUp(first)) return "the leader receives no heartbeats from its store"
    const own = all.filter((store) => isOwn(store) && isUp(store))
    const others = all.filter((store) => !isOwn(store) && (isUp(store) || store.state_name === "Offline"))
    const { regions } = yield* ask(node.address, "/pd/api/v1/regions", Regions)
    if (regions.length === 0) return "the cluster has no region yet"
    const isOn = (some: ReadonlyArray<Store>) => (peer: typeof Peer.Type) => some.some(({ id }) => id === peer.store_id)

    const former = all.filter((store) => isOwn(store) && store.state_name === "Tombstone")
    const lost = regions.filter(({ peers }) => peers.some(isOn(former)))
    if (lost.length > 0) return `the replicas of its former directory are being replaced in ${regionsText(lost)}`

    const nodes = new Set([
      ...all.filter(isUp).map(({ address, node_address }) => node_address ?? address),
      ...status.schedulers.flatMap(({ address, is_silent }) => (is_silent ? [] : [address]))
    ])
    const wanted = votersAmong(Math.min(status.regions.replicas_wanted, nodes.size))
    const short = regions.filter((region) => votersOf(region).length < wanted && !votersOf(region).some(isOn(own)))
    if (short.length > 0) return `it has no voter yet in ${regionsText(short)} with fewer than ${wanted}`

    // Count silent nodes too when computing the planned number of voters. A busy node can be silent for a moment, and
    // that must not make this node ready before it has any data.
    const members = new Set([...nodes, ...status.schedulers.map(({ address }) => address)])
    const planned = votersAmong(Math.min(status.regions.replicas_wanted, Math.max(members.size, listed.length)))
    const isGrowing = (region: Region) => isPermanent && votersOf(region).length < planned
    const unplaced = regions.filter(isGrowing).filter(({ peers }) => peers.length < planned && !peers.some(isOn(own)))
    // Do not wait for a replica that the scheduler reports it cannot place, for example for lack of space.
    const isBlocked = status.problems?.some(({ change }) => change === "missing") === true
    if (unplaced.length > 0 && !isBlocked) return `it has no replica yet in ${regionsText(unplaced)}`

    const votesIn = (region: Region) => votersOf(region).some(isOn(own))
    const isShared = (region: Region) => votesIn(region) && region.peers.some(isOn(others))
    const followsOthers = (region: Region) =>
      (votesIn(region) || isGrowing(region)) && !votersOf(region).every(isOn(own))
    const awaited = regions.filter((region) => isShared(region) || followsOthers(region))
    const behind = yield* lagging(awaited, own, others)
    if (behind.length > 0) return `its replicas are catching up in ${regionsText(behind)}`

    const ofFirst = regions.filter(isShared).filter(({ peers }) => peers.some(isOn([first])))
    const unheard = others.filter(
      (store) =>
        isUp(store) &&
        ofFirst.some(({ peers }) => peers.some(isOn([store]))) &&
        !node.links().some(({ roundTripMs, storeId }) => storeId === store.id && roundTripMs > 0)
    )
    return unheard.length === 0 ? undefined : `no answer from ${unheard.map(({ address }) => address).join(", ")}`
  })

  let hasCaughtUp = false
  const oneAtATime = yield* Semaphore.make(1)
  return oneAtATime.withPermit(
    Effect.gen(function* () {
      if (hasCaughtUp) return undefined
      const reason = yield* Effect.catch(look, ({ message }) => Effect.succeed(message))
      hasCaughtUp = reason === undefined
      if (hasCaughtUp) targets.clear()
      return reason
    })
  )
})
