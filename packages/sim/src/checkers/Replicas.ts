/**
 * Checks Raft's log matching and state machine safety, and that replicas have equal data at equal applied index. Each probe
 * compares the replicas of a running store with everything that other replicas had at the same index before.
 */
import { allFamilies, EngineError } from "@reefkv/engine"
import { epochOf, type metapb } from "@reefkv/wire"
import type { SimStore } from "../cluster/SimStore.ts"
import { ByteHash } from "../world/Trace.ts"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

const families = allFamilies.filter((cf) => cf !== "raft")

/** Kind and data of an entry. */
interface Content {
  readonly kind: number
  readonly hash: number
}
/** What the replicas of one region have contained so far. */
interface Shown {
  /** Every entry seen in any replica's log, keyed by term and then by index. */
  readonly entries: Map<number, Map<number, Content>>
  /** The entry that was applied at each index. */
  readonly applied: Map<number, { readonly term: number; readonly content: Content }>
  /** A digest of the region's data at each applied index. */
  readonly states: Map<number, State>
}
interface State {
  readonly version: number
  readonly confVer: number
  readonly count: number
  readonly hash: number
}

/**
 * How far a peer has been compared since its store started. `entry` is the last applied log entry that was compared,
 * and `state` is the applied index at which the data was last compared.
 */
interface Progress {
  readonly peerId: number
  entry: number
  state: number
}

export class Replicas implements Checker {
  statesCompared = 0
  entriesCompared = 0
  /**
   * The stores that are not compared, because a scenario has deliberately changed the data of one of their replicas.
   */
  readonly ignored: Set<SimStore> = new Set()
  private readonly shown = new Map<number, Shown>()
  private readonly progress = new Map<
    SimStore,
    { readonly generation: number; readonly byRegion: Map<number, Progress> }
  >()
  private readonly world: World

  constructor(world: World) {
    this.world = world
  }

  probe(store: SimStore): void {
    if (this.ignored.has(store)) return
    const { running, host } = store
    // While a batch is applied, the engine contains more than the peers' applied indexes show.
    if (running === undefined || running.handle.phase !== "running" || running.handle.applying !== undefined) return
    let peers = this.progress.get(store)
    if (peers?.generation !== host.generation) {
      peers = { generation: host.generation, byRegion: new Map() }
      this.progress.set(store, peers)
    }
    for (const status of running.router.regions()) {
      if (status.role === "applying snapshot" || status.region.peers.length === 0) continue
      // While a snapshot is installed, the engine contains the snapshot's data before the peer's applied index is
      // updated.
      if (running.handle.incoming.replacesData(status.region.id)) continue
      // Skip the source region of a merge if a snapshot of the merge's target is replacing its data. The source serves
      // no requests.
      if (running.handle.peers.get(status.region.id)?.destroyOrder?.isByTarget) continue
      if (store.disk.lostWrites.affects(status.region.startKey, status.region.endKey)) continue
      let progress = peers.byRegion.get(status.region.id)
      if (progress?.peerId !== status.peerId) {
        progress = { peerId: status.peerId, entry: 0, state: 0 }
        peers.byRegion.set(status.region.id, progress)
      }
      const shown = this.shownOf(status.region.id)
      try {
        this.compareLog(store, shown, status.region.id, status.appliedIndex, progress)
        if (status.appliedIndex > progress.state) {
          progress.state = status.appliedIndex
          this.compareState(store, shown, status.region, status.appliedIndex)
        }
      } catch (error) {
        // Data that the store cannot read is not compared: it cannot be served either.
        if (!(error instanceof EngineError) || (error.reason !== "corrupt" && error.reason !== "io")) throw error
      }
    }
  }

  /**
   * Forgets the region's history. Call this when the region continues from a single replica and loses the entries that
   * only other replicas had, because different entries may then appear at the same indexes.
   */
  restart(regionId: number): void {
    this.shown.delete(regionId)
  }

  private shownOf(regionId: number): Shown {
    return this.shown.getOrInsertComputed(regionId, () => ({
      entries: new Map(),
      applied: new Map(),
      states: new Map()
    }))
  }

  private compareLog(
    { running, host }: SimStore,
    shown: Shown,
    regionId: number,
    appliedIndex: number,
    progress: Progress
  ): void {
    const group = running!.raftLog.group(regionId)
    if (group === undefined) return
    const from = Math.max(progress.entry, group.truncated.index) + 1
    if (from > group.lastIndex) return
    for (const entry of running!.raftLog.entries(regionId, from, group.lastIndex + 1, Number.MAX_SAFE_INTEGER)) {
      const { index, term, kind } = entry
      const hash = new ByteHash()
      hash.add(entry.data)
      const content: Content = { kind, hash: hash.value() }
      this.entriesCompared++
      const ofTerm = shown.entries.getOrInsertComputed(term, () => new Map())
      const same = ofTerm.get(index)
      if (same === undefined) ofTerm.set(index, content)
      else if (same.kind !== kind || same.hash !== content.hash) {
        this.world.fail(
          `entry ${index} of region ${regionId} in term ${term} is (${print(content)}) on ${host.name}, but was (${print(same)}) on another store`
        )
      }
      if (index > appliedIndex) continue
      const applied = shown.applied.get(index)
      if (applied === undefined) shown.applied.set(index, { term, content })
      else if (applied.term !== term || applied.content.kind !== kind || applied.content.hash !== content.hash) {
        this.world.fail(
          `the applied entry ${index} of region ${regionId} is (term ${term} ${print(content)}) on ${host.name}, but was (term ${applied.term} ${print(applied.content)}) on another store`
        )
      }
      progress.entry = index
    }
  }

  private compareState({ running, host }: SimStore, shown: Shown, region: metapb.Region, appliedIndex: number): void {
    const hash = new ByteHash()
    let count = 0
    const range = { start: region.startKey, end: region.endKey, limit: Number.MAX_SAFE_INTEGER }
    for (const cf of families) {
      running!.engine.latest.scan(cf, range, (key, value) => {
        hash.add(key)
        hash.add(value)
        count++
      })
    }
    const { version, confVer } = epochOf(region)
    const state: State = { version, confVer, count, hash: hash.value() }
    this.statesCompared++
    const known = shown.states.get(appliedIndex)
    if (known === undefined) shown.states.set(appliedIndex, state)
    else if (
      known.version !== version ||
      known.confVer !== confVer ||
      known.count !== count ||
      known.hash !== state.hash
    ) {
      this.world.fail(
        `the data of region ${region.id} at applied index ${appliedIndex} is (${printState(state)}) on ${host.name}, but was (${printState(known)}) on another store`
      )
    }
  }
}

const print = ({ kind, hash }: Content): string => `${kind} ${hash.toString(16)}`
const printState = ({ version, confVer, count, hash }: State): string =>
  `v${version}/c${confVer}, ${count} entries, ${hash.toString(16)}`
