/**
 * A Router without Raft, for testing the layers above it. It has one replica of each region, which is the leader unless
 * a test says otherwise. It runs a real store's request checks, and applies writes to an engine immediately. Tests can
 * delay responses, refuse requests, and split and merge regions. As the Router contract requires, each accepted request
 * is answered exactly once.
 */
import {
  type AdminDone,
  type AdminRequest,
  type Answer,
  notifyOfChange,
  type PeerProgress,
  type ReadDone,
  type ReadRequest,
  type RegionError,
  type RegionObserver,
  type RegionStatus,
  type RequestHeader,
  type RouterService,
  type SnapshotRefused,
  StoreDurations,
  type WriteCommand,
  type WriteDone,
  type WriteObserver,
  type WriteRequest
} from "@reefkv/core"
import {
  type CheckedPeer,
  type CheckedStore,
  checkCommands,
  checkKey,
  checkRead,
  checkRequest,
  needsOfSplit,
  needsOfWrite,
  RegionMap
} from "@reefkv/core/testing"
import { type EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { compareBytes, epochOf, type metapb, type RegionId, type raft_serverpb } from "@reefkv/wire"
import { Effect, Stream } from "effect"

export interface MemoryRouterOptions {
  readonly storeId: number
  /** Proposals with more bytes of keys and values than this are refused with RaftEntryTooLarge. */
  readonly raftEntryMaxBytes?: number
  readonly monotonicMs?: () => number
}

type Kind = "read" | "write" | "admin"

export class MemoryRouter implements RouterService {
  readonly engine: EngineService
  private readonly options: MemoryRouterOptions
  private readonly regionMap = new RegionMap()
  private readonly refusals: Array<{ readonly kind: Kind; readonly error: RegionError }> = []
  private readonly observers: Array<RegionObserver> = []
  private writeObserver: WriteObserver | undefined
  private held: Array<() => void> | undefined
  private nextId = 1_000
  private index = 0
  private lastDeleteRangeIndex = 0
  term = 1
  /** The number of requests of each kind that were received. */
  readonly seen: Record<Kind, number> = { read: 0, write: 0, admin: 0 }
  readonly raftFrames: Array<ReadonlyArray<raft_serverpb.RaftMessage>> = []
  readonly snapshots: Array<{ readonly head: raft_serverpb.RaftMessage; readonly bytes: number }> = []
  refuseSnapshots: string | undefined

  constructor(engine: EngineService, regions: ReadonlyArray<metapb.Region>, options: MemoryRouterOptions) {
    this.engine = engine
    this.options = options
    this.regionMap.replace([], regions)
  }

  /** Starts to delay the responses to writes until `release` is called. The writes are still applied. */
  hold(): void {
    this.held ??= []
  }
  /** Sends the delayed responses, oldest first or in the order that `pick` returns, and stops delaying. */
  release(pick: (held: Array<() => void>) => Array<() => void> = (held) => held): void {
    const held = pick(this.held ?? [])
    this.held = undefined
    for (const answer of held) answer()
  }
  get heldCount(): number {
    return this.held?.length ?? 0
  }
  /** Makes the next request of this kind fail with `error`. */
  refuseNext(kind: Kind, error: RegionError): void {
    this.refusals.push({ kind, error })
  }
  regionOf(id: RegionId): metapb.Region {
    const region = this.findRegion(id)
    if (region === undefined) throw new Error(`MemoryRouter has no region ${id}`)
    return region
  }

  /**
   * Registers an observer, and tells it that this store leads all regions. It is notified again when a test splits or
   * merges regions, or changes the leadership.
   */
  observe(observer: RegionObserver): void {
    this.observers.push(observer)
    for (const { id } of this.regionMap.all()) observer.onRole?.(id, { isLeader: true, term: this.term })
  }

  observeWrites(observer: WriteObserver | undefined): void {
    this.writeObserver = observer
  }
  recover(): Effect.Effect<never> {
    return Effect.die(new Error("a router without Raft has no quorum to lose"))
  }
  log(): undefined {
    return undefined
  }
  progress(): ReadonlyArray<PeerProgress> {
    return []
  }
  /** The number of keys that clients have read, for tests. */
  keysRead = 0
  onKeysRead(_regionId: RegionId, keys: number): void {
    this.keysRead += keys
  }
  betweenPasses(run: () => void): boolean {
    run()
    return true
  }
  /** Simulates that another store leads the region for one term, and that this store then leads it again. */
  loseLeadership(regionId: RegionId): void {
    this.term++
    for (const observer of this.observers) observer.onRole?.(regionId, { isLeader: false, term: this.term })
    this.term++
    for (const observer of this.observers) observer.onRole?.(regionId, { isLeader: true, term: this.term })
  }

  storeId = (): number => this.options.storeId

  write(request: WriteRequest, answer: Answer<WriteDone>): void {
    this.seen.write++
    const { header, commands } = request
    const peer = this.peerOf(header)
    const refusal =
      this.planned("write") ??
      checkRequest(this.checked, peer, header, needsOfWrite) ??
      this.checkDeadline(header) ??
      (peer && checkCommands(commands, peer.region))
    if (refusal !== undefined || peer === undefined) {
      this.refuse(answer, refusal, header)
      return
    }
    const { region } = peer
    const bytes = commands.reduce((sum, command) => sum + bytesOf(command), 0)
    const maxBytes = this.options.raftEntryMaxBytes ?? Number.POSITIVE_INFINITY
    if (bytes > maxBytes) {
      this.refuse(answer, { _tag: "RaftEntryTooLarge", regionId: region.id, entryBytes: bytes, maxBytes }, header)
      return
    }
    const batch = new WriteBatch()
    for (const command of commands) {
      if (command.type === "put") batch.put(command.cf, command.key, command.value)
      else if (command.type === "delete") batch.delete(command.cf, command.key)
      else {
        const end = command.end.length === 0 ? region.endKey : command.end
        if (end.length === 0) batch.deleteFrom(command.cf, command.start)
        else batch.deleteRange(command.cf, command.start, end)
      }
    }
    this.index++
    if (commands.some(({ type }) => type === "deleteRange")) this.lastDeleteRangeIndex = this.index
    this.writeObserver?.onApply(region.id, commands, batch, this.index)
    Effect.runSync(this.engine.write(batch, { sync: false }))
    this.writeObserver?.onWritten()
    const done: WriteDone = { _tag: "Written", index: this.index, term: this.term }
    if (this.held === undefined) queueMicrotask(() => answer(done))
    else this.held.push(() => answer(done))
  }

  read(request: ReadRequest, answer: Answer<ReadDone>): void {
    this.seen.read++
    const { header } = request
    const peer = this.peerOf(header)
    const refusal = this.planned("read") ?? checkRead(this.checked, peer, request) ?? this.checkDeadline(header)
    if (refusal !== undefined || peer === undefined) {
      this.refuse(answer, refusal, header)
      return
    }
    answer({ _tag: "Readable", region: peer.region, view: this.engine.latest, term: this.term })
  }

  readNow(key: Uint8Array): ReadDone | undefined {
    this.seen.read++
    const region = this.planned("read") === undefined ? this.regionMap.byKey(key) : undefined
    return region && { _tag: "Readable", region, view: this.engine.latest, term: this.term }
  }

  admin(request: AdminRequest, answer: Answer<AdminDone>): void {
    this.seen.admin++
    const { command, header } = request
    const peer = this.peerOf(header)
    const refusal =
      this.planned("admin") ??
      checkRequest(this.checked, peer, header, needsOfSplit) ??
      this.checkDeadline(header) ??
      (command.type === "split" ? undefined : ({ _tag: "Refused", message: "only splits here" } as const))
    if (refusal !== undefined || peer === undefined || command.type !== "split") {
      this.refuse(answer, refusal, header)
      return
    }
    const { region } = peer
    const outside = command.splitKeys.map((key) => checkKey(key, region)).find((one) => one !== undefined)
    if (outside !== undefined) this.refuse(answer, outside, header)
    else queueMicrotask(() => answer({ _tag: "AdminDone", regions: this.split(region.id, command.splitKeys) }))
  }

  /**
   * Splits a region at `splitKeys`, which must be ascending and strictly inside it. The right-most part keeps the id.
   */
  split(id: RegionId, splitKeys: ReadonlyArray<Uint8Array>): ReadonlyArray<metapb.Region> {
    const parent = this.regionOf(id)
    const version = (parent.regionEpoch?.version ?? 0) + splitKeys.length
    const epoch = { confVer: parent.regionEpoch?.confVer ?? 1, version }
    const bounds = [parent.startKey, ...splitKeys, parent.endKey]
    const regions = bounds.slice(0, -1).map((startKey, i): metapb.Region => {
      const last = i === splitKeys.length
      const peers = parent.peers.map((peer) => ({ ...peer, id: last ? peer.id : this.nextId++ }))
      return {
        ...parent,
        id: last ? id : this.nextId++,
        startKey,
        endKey: bounds[i + 1] ?? parent.endKey,
        regionEpoch: epoch,
        peers
      }
    })
    this.regionMap.replace([parent], regions)
    for (const observer of this.observers) {
      for (const region of regions) {
        notifyOfChange(observer, { type: region.id === id ? "shrunk" : "created", regionId: region.id, region })
        if (region.id !== id) observer.onRole?.(region.id, { isLeader: true, term: this.term })
      }
    }
    return regions
  }

  /** `sourceId` must be a neighbour of `targetId`. */
  merge(sourceId: RegionId, targetId: RegionId): void {
    const [source, target] = [this.regionOf(sourceId), this.regionOf(targetId)]
    const [left, right] = compareBytes(source.startKey, target.startKey) < 0 ? [source, target] : [target, source]
    const regionEpoch = { ...epochOf(target), version: Math.max(epochOf(source).version, epochOf(target).version) + 1 }
    const region = { ...target, startKey: left.startKey, endKey: right.endKey, regionEpoch }
    this.regionMap.replace([source, target], [region])
    for (const observer of this.observers) {
      notifyOfChange(observer, { type: "removed", regionId: sourceId })
      notifyOfChange(observer, { type: "grown", regionId: targetId, region })
    }
  }

  readonly writeEffect = (request: WriteRequest) =>
    Effect.callback<WriteDone | RegionError>((resume) =>
      this.write(request, (result) => resume(Effect.succeed(result)))
    )
  readonly adminEffect = (request: AdminRequest) =>
    Effect.callback<AdminDone | RegionError>((resume) =>
      this.admin(request, (result) => resume(Effect.succeed(result)))
    )
  readonly readEffect = <A>(request: ReadRequest, use: (done: ReadDone) => A) =>
    Effect.callback<A | RegionError>((resume) =>
      this.read(request, (result) => resume(Effect.succeed(result._tag === "Readable" ? use(result) : result)))
    )

  onRaftMessages(messages: ReadonlyArray<raft_serverpb.RaftMessage>): void {
    this.raftFrames.push(messages)
  }
  onSnapshot(
    head: raft_serverpb.RaftMessage,
    chunks: Stream.Stream<Uint8Array, unknown>
  ): Effect.Effect<void, SnapshotRefused> {
    const { refuseSnapshots: reason } = this
    if (reason !== undefined) return Effect.fail({ _tag: "SnapshotRefused", reason })
    return chunks.pipe(
      Stream.runFold(
        () => 0,
        (bytes, chunk) => bytes + chunk.length
      ),
      Effect.andThen((bytes) => Effect.sync(() => void this.snapshots.push({ head, bytes }))),
      Effect.mapError((cause): SnapshotRefused => ({ _tag: "SnapshotRefused", reason: String(cause) }))
    )
  }
  /** The errors that were passed to `onDamage`, for tests to inspect. */
  readonly damages: Array<EngineError> = []
  onDamage(error: EngineError): void {
    this.damages.push(error)
  }
  onUnreachable(): void {}

  regions(): ReadonlyArray<RegionStatus> {
    return this.regionMap.all().map((region) => this.statusOf(region))
  }
  region(id: RegionId): RegionStatus | undefined {
    const region = this.findRegion(id)
    return region === undefined ? undefined : this.statusOf(region)
  }
  regionByKey(key: Uint8Array): RegionStatus | undefined {
    const region = this.regionMap.byKey(key)
    return region === undefined ? undefined : this.statusOf(region)
  }
  durations(): StoreDurations {
    return new StoreDurations()
  }
  counters(): ReadonlyMap<string, number> {
    return new Map(Object.entries(this.seen))
  }
  pending(): ReadonlyMap<string, number> {
    return new Map([["answers", this.held?.length ?? 0]])
  }

  private refuse<Done>(answer: Answer<Done>, refusal: RegionError | undefined, { regionId }: RequestHeader): void {
    queueMicrotask(() => answer(refusal ?? { _tag: "RegionNotFound", regionId }))
  }
  /** Takes the next error that a test has queued with `refuseNext`. */
  private planned(kind: Kind): RegionError | undefined {
    const at = this.refusals.findIndex((refusal) => refusal.kind === kind)
    return at < 0 ? undefined : this.refusals.splice(at, 1)[0]?.error
  }
  private checkDeadline({ deadlineMs }: RequestHeader): RegionError | undefined {
    const nowMs = this.options.monotonicMs?.() ?? 0
    return deadlineMs !== 0 && deadlineMs <= nowMs ? { _tag: "DeadlineExceeded" } : undefined
  }
  private get checked(): CheckedStore {
    return {
      storeId: this.options.storeId,
      regions: { get: (id) => this.findRegion(id), endingAt: (key) => this.regionMap.endingAt(key) }
    }
  }
  private findRegion(id: RegionId): metapb.Region | undefined {
    return this.regionMap.all().find((region) => region.id === id)
  }
  /** Returns this store's replica of the region, in the form that the request checks expect. */
  private peerOf({ regionId }: RequestHeader): CheckedPeer | undefined {
    const region = this.findRegion(regionId)
    if (region === undefined) return undefined
    return {
      id: this.peerIdOf(region),
      region,
      isInitialized: true,
      destroyed: false,
      damaged: undefined,
      isLeader: true,
      raft: { term: this.term },
      notLeader: () => ({ _tag: "NotLeader", regionId, leader: undefined })
    }
  }
  private peerIdOf(region: metapb.Region): number {
    return region.peers.find((peer) => peer.storeId === this.options.storeId)?.id ?? 0
  }

  private statusOf(region: metapb.Region): RegionStatus {
    const peerId = this.peerIdOf(region)
    return {
      region,
      peerId,
      leaderPeerId: peerId,
      role: "leader",
      term: this.term,
      appliedIndex: this.index,
      commitIndex: this.index,
      lastIndex: this.index,
      lastTerm: this.term,
      truncatedIndex: 0,
      lastWriteIndex: this.index,
      lastDeleteRangeIndex: this.lastDeleteRangeIndex,
      loadedIndex: 0,
      damage: undefined,
      checked: undefined,
      approximateBytes: 0,
      approximateKeys: 0,
      pendingPeerIds: []
    }
  }
}

const bytesOf = (command: WriteCommand): number => {
  if (command.type === "put") return command.key.length + command.value.length
  return command.type === "delete" ? command.key.length : command.start.length + command.end.length
}
