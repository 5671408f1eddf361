/** Steps of scenarios with a merge. */
import type { StoreEvent } from "@reefkv/core"
import type { Holding, MessageTest, SimStore } from "@reefkv/sim"
import { isVoter, type metapb, raft_serverpb } from "@reefkv/wire"
import { waitFor } from "../aimed.ts"
import { electionMs } from "../calm.ts"
import { peerOn, type Steps } from "../steps.ts"

export const Type = raft_serverpb.ExtraMessageType
/**
 * A time that is longer than the source's leader waits for its replicas to confirm the freeze, before it aborts the
 * merge.
 */
export const abortMs = 5 * electionMs

export const isOfType =
  (...types: ReadonlyArray<raft_serverpb.ExtraMessageType>): MessageTest =>
  ({ extraMsg }) =>
    extraMsg !== undefined && types.includes(extraMsg.type)

/**
 * Matches the ordinary Raft messages of a region to and from one store. Extra messages, such as those of merges, do not
 * match.
 */
export const isRaftOf =
  (regionId: number, store: SimStore): MessageTest =>
  (message, from, to) =>
    message.regionId === regionId && message.extraMsg === undefined && (from === store || to === store)

const votingFollowers = (s: Steps, regionId: number): ReadonlyArray<SimStore> =>
  s.followers(regionId).filter((store) => isVoter(peerOn(s.region(regionId), store)!))

/** Drives the merge of the region that contains the key `from` into the region that contains the key `into`. */
export class Merging {
  readonly from: string
  readonly into: string
  readonly sourceId: number
  readonly targetId: number
  private readonly s: Steps

  constructor(s: Steps, from: string, into: string) {
    this.s = s
    this.from = from
    this.into = into
    this.sourceId = s.region(from).id
    this.targetId = s.region(into).id
  }

  /**
   * Sets up two regions that are led by different stores, and writes the key `a` into one and `z` into the other. Each
   * value equals its key. The seed decides which region is the source.
   */
  static ofTwo(s: Steps, keys: ReadonlyArray<string> = s.rng.shuffle(["a", "z"])): Merging {
    s.splitInto("m")
    for (const key of keys) s.put(key, key)
    const merging = new Merging(s, keys[0]!, keys[1]!)
    s.transferLeader(merging.into, votingFollowers(s, merging.sourceId)[0]!)
    for (const id of [merging.sourceId, merging.targetId]) s.untilReplicated(id)
    return merging
  }

  get source(): metapb.Region {
    return this.s.region(this.sourceId)
  }
  get target(): metapb.Region {
    return this.s.region(this.targetId)
  }
  /** A store that leads neither region. */
  get bystander(): SimStore {
    const { s } = this
    return votingFollowers(s, this.sourceId).find((store) => store !== s.leader(this.targetId).store)!
  }
  count(type: StoreEvent["type"]): number {
    return this.s.countOf(
      type,
      (event) => "regionId" in event && [this.sourceId, this.targetId].includes(event.regionId)
    )
  }

  /** Sends the merge command once, if both regions have a leader. */
  order(): void {
    const { s } = this
    const [source, target] = [s.leads(this.sourceId), s.leads(this.targetId)]
    if (source && target) s.ask(source.store, source.region, { type: "merge", target: target.region })
  }
  /** Repeats the merge command, as the scheduler does, until `holds` returns true. */
  orderUntil(what: string, holds: () => boolean): void {
    for (let orders = 0; !holds(); orders++) {
      this.s.assert(orders < 200, `after ${orders} orders not yet: ${what}`)
      this.order()
      waitFor(this.s, 50, holds)
    }
  }
  complete(): void {
    this.orderUntil("the source is gone", () => this.storesWithSource.length === 0)
  }

  /**
   * Freezes all replicas of the source. The messages that would commit or abort the merge are held until the caller
   * releases or drops the returned `Holding`.
   */
  freeze(): Holding {
    const { s } = this
    s.assert(s.leader(this.sourceId).store !== s.leader(this.targetId).store, "one store leads both regions")
    const decisions = s.wires.hold(isOfType(Type.MsgCommitMerge, Type.MsgAbortMerge))
    this.orderUntil("all replicas have confirmed", () => decisions.count > 0)
    s.assert(
      this.storesWithSource.every((store) => this.isFrozenOn(store)),
      "a replica is not frozen"
    )
    return decisions
  }
  /**
   * Commits the merge while `store` receives no Raft messages of the target. Calling `end` on the result lets the
   * messages through again.
   */
  commitWithout(store: SimStore): { end(): void } {
    const { s } = this
    const decisions = this.freeze()
    const lagging = s.wires.lose(isRaftOf(this.targetId, store))
    decisions.release()
    s.until("only one store has the source", () => this.storesWithSource.length === 1)
    return lagging
  }

  get storesWithSource(): ReadonlyArray<SimStore> {
    return this.s.stores.filter((store) => this.s.status(store, this.sourceId) !== undefined)
  }
  isFrozenOn(store: SimStore): boolean {
    return this.s.status(store, this.sourceId)?.mergingInto !== undefined
  }
  untilGone(boundMs?: number): void {
    this.s.until("no store has the source", () => this.storesWithSource.length === 0, boundMs)
  }
  /** Checks that the merge is rolled back and that the source serves requests again. */
  mustRollBack(): void {
    const { s } = this
    s.until("the merge is rolled back", () => this.count("MergeRolledBack") > 0)
    s.put(this.from, "after the rollback")
    s.assert(s.region(this.from).id === this.sourceId, "the source has lost its keys")
  }
  mustHaveValues(): void {
    for (const key of [this.from, this.into]) this.s.mustGet(key, key)
  }
}

/** Compacts the leader's log, so that it no longer has the entries that a lagging replica needs. */
export const compactLog = (s: Steps, regionId: number): void => {
  for (let i = 0; i < 2; i++) s.admin(s.leader(regionId).store, s.region(regionId), { type: "consistencyCheck" })
  const { region, status, store } = s.leader(regionId)
  const result = s.admin(store, region, { type: "compactLog", index: status.appliedIndex - 1 })
  s.assert(result._tag === "AdminDone", `the compaction ended as ${result._tag}`)
}
