/**
 * A store's disk: the memory engine and the memory Raft log, with latencies and faults.
 *
 * A call takes time before and after it changes the disk, so a crash can happen on both sides. Before: nothing is written.
 * After: it is written, but the store does not know. A power loss removes the latest unsynced writes; the seed draws how
 * many. `crashAt` crashes the store during its next write, which finds more bugs than crashes at random times.
 */
import { type ColumnFamily, EngineError, type EngineService, type RaftLogService, WriteBatch } from "@reefkv/engine"
import { reserveOf } from "@reefkv/engine/internal"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { Effect, type Scope } from "effect"
import type { Host } from "../world/Host.ts"
import type { Rng } from "../world/Rng.ts"
import type { World } from "../world/World.ts"
import { batchOf, type DiskCall } from "./DiskCall.ts"
import { type DiskFlip, flipMemory } from "./flips.ts"
import { LostWrites } from "./LostWrites.ts"
import { ReadErrors } from "./ReadErrors.ts"

export interface DiskTimes {
  /** Longest time of an append or synced write, in milliseconds. */
  readonly syncMaxMs: number
  /** Longest time of an unsynced write. */
  readonly writeMaxMs: number
  /** If true, engine and log have digests, and the disk can lose writes and have `readErrors`. */
  readonly hasDigests?: boolean
}

export type WritePoint = "append" | "write" | "sync" | "compact"
type Moment = "before" | "after"

export interface OpenDisk {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

export interface OpenDevice extends OpenDisk {
  /** The same files without `readErrors` in reads, for checkers. */
  readonly reliable: OpenDisk
}

const hungPollMs = 100
/** Each store has one of these node sizes in its trees. With the normal size a run's data would fit into one leaf. */
const nodeSizes = [4, 4, 8, undefined]

export class SimDisk {
  disk: MemoryDisk
  capacityBytes = 1024 ** 3
  /** The space that files of other programs take. */
  otherBytes = 0
  /** If true, the disk reports no free space. */
  full = false
  /** Additional latency of appends to the log, and of all other calls. */
  stallLogMs = 0
  stallDataMs = 0
  /** While this is true, no write returns. */
  isHung = false
  /** If set, all calls are recorded here, one list per device. See replay.ts. */
  calls: Array<Array<DiskCall>> | undefined
  /** True if calls of this device are not recorded any more, because its bytes have changed. */
  private isLeft = false
  /** Number of writes until the disk fails; undefined if it does not fail. */
  private failIn: number | undefined
  private readsFailNow = false
  /** True if the store may have received an I/O error since it was started. */
  mayHaveFailed = false
  /** True if bytes on the disk have changed. */
  hasRotted = false
  /** If true, a power loss removes all unsynced writes. */
  losesAll = false
  /** The writes that this device has lost. It matters only with `hasDigests`. */
  lostWrites = new LostWrites()
  /** Reads that fail although nothing is damaged. They matter only with `hasDigests`. */
  readonly readErrors = new ReadErrors(() => {
    this.hasFailedRead = true
  })
  /** True if one of `readErrors` has hit the store since it was started. */
  hasFailedRead = false
  /** The open engine, below its digests. */
  private files: EngineService | undefined
  private readonly world: World
  private readonly rng: Rng
  private readonly times: DiskTimes
  private readonly nodeSize: number | undefined
  private armed:
    | { readonly point: WritePoint | undefined; readonly moment: Moment; readonly crash: () => void }
    | undefined

  constructor(world: World, name: string, times: DiskTimes) {
    this.world = world
    this.times = times
    this.rng = world.rng(`disk ${name}`)
    this.nodeSize = world.rng(`trees ${name}`).pick(nodeSizes)
    this.disk = new MemoryDisk({ nodeSize: this.nodeSize })
  }

  /** The share that is used, or that a store with the default settings reserves. The engine must be open. */
  get usedRatio(): number {
    if (this.files === undefined) throw new Error("the disk has no open engine")
    return 1 - (this.availableBytes(this.files) - reserveOf(this, 0)) / this.capacityBytes
  }
  private availableBytes(engine: EngineService): number {
    return this.full ? 0 : Math.max(0, this.capacityBytes - this.otherBytes - engine.stats().sizeBytes)
  }

  /** Power loss: removes the latest unsynced writes. The host must be down. */
  crash(): void {
    const { disk, rng } = this
    const keepWrites = this.losesAll || rng.chance(0.3) ? 0 : rng.below(disk.pendingWrites + 1)
    this.world.log(`disk keeps ${keepWrites} of ${disk.pendingWrites}`)
    const keepCompactions = rng.chance(0.5)
    disk.crash({ keepWrites, keepCompactions })
    this.note({ type: "crash", keepWrites, keepCompactions })
    this.forget()
  }
  /** kill -9 without a power loss: the operating system still writes everything. */
  processDied(): void {
    const everything = { keepWrites: Number.MAX_SAFE_INTEGER, keepCompactions: true }
    this.disk.crash(everything)
    this.note({ type: "crash", ...everything })
    this.forget()
  }
  /**
   * Calls `crash` during the next call of this kind: before or after it changes the disk. The result cancels that.
   */
  crashAt(point: WritePoint | undefined, moment: Moment, crash: () => void): () => void {
    const armed = { point, moment, crash }
    this.armed = armed
    return () => {
      if (this.armed === armed) this.armed = undefined
    }
  }
  disarm(): void {
    this.armed = undefined
    this.failIn = undefined
    this.repairReads()
    this.readErrors.clear()
    this.full = false
    this.isHung = false
    this.stallLogMs = 0
    this.stallDataMs = 0
  }
  /** After so many writes all fail, until the function that this returns is called. */
  failAfter(writes: number): () => void {
    this.mayHaveFailed = true
    this.failIn = writes
    return () => {
      this.failIn = undefined
    }
  }
  /** After this many reads all reads fail, until `repairReads`. */
  failReadsAfter(reads: number): void {
    this.mayHaveFailed = true
    this.readsFailNow = true
    this.disk.setReadFault(new EngineError({ reason: "io", message: "the simulated disk cannot be read" }), reads)
  }
  get readsFail(): boolean {
    return this.readsFailNow
  }
  repairReads(): void {
    this.readsFailNow = false
    this.disk.setReadFault(undefined)
  }
  /** Replaces the device by a new, empty one. The host must be down. */
  replace(): void {
    this.calls?.push([])
    this.isLeft = false
    this.disk = new MemoryDisk({ nodeSize: this.nodeSize })
    this.hasRotted = false
    this.lostWrites = new LostWrites()
    this.disarm()
  }

  /** Replaces the device by an earlier copy of it. The host must be down. Its calls are not recorded. */
  putBack(copy: MemoryDisk): void {
    this.isLeft = true
    this.disk = copy
  }

  // ---- rot: a stored byte changes. False if there is nothing to change.

  rotValue(cf: ColumnFamily, key: Uint8Array): boolean {
    return this.rots({ kind: "value", cf, key, ...this.drawBits(4096) })
  }
  rotKey(cf: ColumnFamily, key: Uint8Array): boolean {
    return this.rots({ kind: "key", cf, key })
  }
  rotEntry(groupId: number, index: number): boolean {
    return this.rots({ kind: "entry", groupId, index, ...this.drawBits(4096) })
  }
  rotState(groupId: number): boolean {
    return this.rots({ kind: "state", groupId, ...this.drawBits(64) })
  }
  private drawBits(bytes: number): { readonly byte: number; readonly bits: number } {
    return { byte: this.rng.below(bytes), bits: this.rng.between(1, 255) }
  }
  private rots(flip: DiskFlip): boolean {
    if (!flipMemory(this.disk, flip)) return false
    this.hasRotted = true
    this.note({ type: "rot", flip })
    return true
  }

  /** The last write of the row is lost: it has its `older` value again, or is missing. No read fails. The engine must be open. */
  loseWrite(cf: ColumnFamily, key: Uint8Array, older?: Uint8Array): Effect.Effect<void, EngineError> {
    return Effect.suspend(() => {
      if (this.files === undefined || this.times.hasDigests !== true)
        throw new Error("the disk has no open engine with digests")
      const batch = older === undefined ? new WriteBatch().delete(cf, key) : new WriteBatch().put(cf, key, older)
      this.isLeft = true
      this.hasRotted = true
      this.lostWrites.addRow(cf, key)
      return this.files.write(batch, { sync: true })
    })
  }

  /** The engine and the Raft log for one incarnation of the host. They are closed with the scope. */
  open(host: Host): Effect.Effect<OpenDevice, never, Scope.Scope> {
    return Effect.map(this.openReliable(host), (reliable) => {
      if (this.times.hasDigests !== true) return { ...reliable, reliable }
      const { readErrors } = this
      return { engine: readErrors.engineOn(reliable.engine), raftLog: readErrors.logOn(reliable.raftLog), reliable }
    })
  }

  private openReliable(host: Host): Effect.Effect<OpenDisk, never, Scope.Scope> {
    return Effect.map(
      Effect.acquireRelease(
        Effect.sync(() => {
          this.note({ type: "open" })
          this.mayHaveFailed = this.readsFailNow || this.failIn !== undefined
          this.hasFailedRead = false
          const engine = makeMemoryEngine({ disk: this.disk })
          const raftLog = makeMemoryRaftLog({ disk: this.disk })
          this.files = engine
          if (this.times.hasDigests !== true) return { engine, raftLog }
          return {
            engine: { ...this.lostWrites.engineOn(engine, this.readErrors), close: engine.close },
            raftLog: { ...this.lostWrites.logOn(raftLog), close: raftLog.close }
          }
        }),
        ({ engine, raftLog }) =>
          Effect.sync(() => {
            engine.close()
            raftLog.close()
          })
      ),
      ({ engine, raftLog }): OpenDisk => ({
        engine: {
          ...engine,
          write: (batch, options) =>
            this.during(host, options.sync ? "sync" : "write", this.recordedWrite(engine, batch, options)),
          sync: this.during(host, "sync", this.recorded({ type: "sync" }, engine.sync)),
          stats: () => ({
            ...engine.stats(),
            capacityBytes: this.capacityBytes,
            availableBytes: this.availableBytes(engine)
          })
        },
        raftLog: {
          ...raftLog,
          append: (groups) =>
            this.during(host, "append", this.recorded({ type: "append", groups }, raftLog.append(groups))),
          compact: (groups) =>
            this.during(host, "compact", this.recorded({ type: "compact", groups }, raftLog.compact(groups))),
          destroy: (groupIds) =>
            this.during(host, "append", this.recorded({ type: "destroy", groupIds }, raftLog.destroy(groupIds)))
        }
      })
    )
  }

  private note(call: DiskCall): void {
    const device = this.calls?.[this.calls.length - 1]
    if (device === undefined || this.isLeft) return
    // Several bytes can change one after the other. After them nothing is recorded.
    this.isLeft = device[device.length - 1]?.type === "rot" && call.type !== "rot"
    if (!this.isLeft) device.push(call)
  }

  /** Removes the faults that were planned for the incarnation that has ended. */
  private forget(): void {
    this.armed = undefined
    this.failIn = undefined
    this.disk.setFault(undefined)
    this.repairReads()
  }

  /** Records the call after it has succeeded. */
  private recorded(call: DiskCall, effect: Effect.Effect<void, EngineError>): Effect.Effect<void, EngineError> {
    return this.calls === undefined ? effect : Effect.tap(effect, () => Effect.sync(() => this.note(call)))
  }
  private recordedWrite(
    engine: EngineService,
    batch: WriteBatch,
    options: { readonly sync: boolean }
  ): Effect.Effect<void, EngineError> {
    if (this.calls === undefined) return engine.write(batch, options)
    return Effect.suspend(() => {
      const ops = batch.takeOps()
      return this.recorded({ type: "write", ops, sync: options.sync }, engine.write(batchOf(ops), options))
    })
  }

  private during(
    host: Host,
    point: WritePoint,
    effect: Effect.Effect<void, EngineError>
  ): Effect.Effect<void, EngineError> {
    return Effect.suspend(() => {
      const { generation } = host
      const maxMs = point === "append" || point === "sync" ? this.times.syncMaxMs : this.times.writeMaxMs
      const stallMs = point === "append" ? this.stallLogMs : this.stallDataMs
      const totalMs = this.rng.double() * maxMs + stallMs
      // No wait before a compaction: its caller has just checked the log, and nothing may change in between. See logGc.ts.
      const beforeMs = point === "compact" ? 0 : totalMs * this.rng.double()
      if (this.failIn !== undefined && this.failIn-- <= 0) {
        return Effect.andThen(
          pause(beforeMs),
          Effect.fail(new EngineError({ reason: "io", message: "the simulated disk failed" }))
        )
      }
      this.strike(host, generation, point, "before", beforeMs)
      return Effect.andThen(
        pause(beforeMs),
        Effect.andThen(
          effect,
          Effect.suspend(() => {
            this.strike(host, generation, point, "after", totalMs - beforeMs)
            return this.isHung ? this.untilRepaired() : pause(totalMs - beforeMs)
          })
        )
      )
    })
  }

  private untilRepaired(): Effect.Effect<void> {
    return Effect.flatMap(pause(hungPollMs), () => (this.isHung ? this.untilRepaired() : Effect.void))
  }

  /** Schedules the crash of `crashAt` within the next `withinMs`, while the call is in this phase. */
  private strike(host: Host, generation: number, point: WritePoint, moment: Moment, withinMs: number): void {
    const { armed } = this
    if (armed === undefined || armed.moment !== moment || (armed.point !== undefined && armed.point !== point)) return
    if (withinMs <= 0) return
    this.armed = undefined
    this.world.after(this.rng.double() * withinMs * 0.99, undefined, () => {
      if (host.generation !== generation) return
      this.world.log(`${host.name} crash ${moment} ${point}`)
      armed.crash()
    })
  }
}

const pause = (ms: number): Effect.Effect<void> => (ms > 0 ? Effect.sleep(ms) : Effect.void)
