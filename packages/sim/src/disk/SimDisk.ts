/**
 * A store's disk: the memory engine and the memory Raft log, with latencies and faults.
 *
 * A call takes time both before and after it changes the disk, so a crash can happen in either phase. After a crash in
 * the first phase, nothing is written. After a crash in the second phase, the data is written but the store has not
 * been notified.
 *
 * A power loss removes a random number of the latest unsynced writes. `crashAt` crashes the store during its next
 * write, which finds more bugs than crashes at random times.
 */
import {
  type ColumnFamily,
  EngineError,
  type EngineService,
  type RaftLogService,
  reserveOf,
  WriteBatch
} from "@reefkv/engine"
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
  /**
   * If true, the engine and the log have digests (checksums of key ranges), and the disk can simulate lost writes and
   * `readErrors`.
   */
  readonly hasDigests?: boolean
}

export type WritePoint = "append" | "write" | "sync" | "compact"
type Moment = "before" | "after"

export interface OpenDisk {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

export interface OpenDevice extends OpenDisk {
  /** A view of the same data in which `readErrors` never occur. The checkers read through this view. */
  readonly reliable: OpenDisk
}

const hungPollMs = 100
/**
 * The node sizes from which each store picks one for its memory engine's trees. Most are small, because with the
 * default size a run's data would fit into one leaf.
 */
const nodeSizes = [4, 4, 8, undefined]

export class SimDisk {
  disk: MemoryDisk
  capacityBytes = 1024 ** 3
  /** The space that files of other programs take. */
  otherBytes = 0
  /** If true, the disk reports no free space. */
  full = false
  /** Additional latency: `stallLogMs` for appends to the log, and `stallDataMs` for all other calls. */
  stallLogMs = 0
  stallDataMs = 0
  /** While this is true, no write returns. */
  isHung = false
  /** If set, all calls are recorded here, one list per device. See replay.ts. */
  calls: Array<Array<DiskCall>> | undefined
  /** True if calls are no longer recorded for this device, because its content was changed from outside the store. */
  private isLeft = false
  /** Number of writes until the disk fails; undefined if it does not fail. */
  private failIn: number | undefined
  private readsFailNow = false
  /** True if the store may have received an I/O error since it was started. */
  mayHaveFailed = false
  /** True if stored data was deliberately corrupted. */
  hasRotted = false
  /** If true, a power loss removes all unsynced writes. */
  losesAll = false
  /**
   * If true, the unsynced writes of a killed process stay unsynced after its restart, until the engine's next sync. A
   * power loss can then remove writes that the new process has already read.
   */
  staysUnsynced = false
  /** The number of disk calls that have taken effect. */
  changes = 0
  /** A copy of the device from the first kill since the last sync. Used only with `staysUnsynced`. */
  private atKill: MemoryDisk | undefined
  /** The writes that this device has lost. Used only with `hasDigests`. */
  lostWrites = new LostWrites()
  /** Reads that fail although nothing is damaged. Used only with `hasDigests`. */
  readonly readErrors = new ReadErrors(() => {
    this.hasFailedRead = true
  })
  /** True if one of `readErrors` has hit the store since it was started. */
  hasFailedRead = false
  /** The open memory engine, without the wrapper that simulates digests. */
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

  /**
   * The fraction of the capacity that is used, including the space that a store reserves by default. The engine must be
   * open.
   */
  get usedRatio(): number {
    if (this.files === undefined) throw new Error("the disk has no open engine")
    return 1 - (this.availableBytes(this.files) - reserveOf(this, 0)) / this.capacityBytes
  }
  private availableBytes(engine: EngineService): number {
    return this.full ? 0 : Math.max(0, this.capacityBytes - this.otherBytes - engine.stats().sizeBytes)
  }

  /** Power loss: removes the latest unsynced writes. The host must be down. */
  crash(): void {
    this.returnToKill()
    const { disk, rng } = this
    const keepWrites = this.losesAll || rng.chance(0.3) ? 0 : rng.below(disk.pendingWrites + 1)
    this.world.log(`disk keeps ${keepWrites} of ${disk.pendingWrites}`)
    const keepCompactions = rng.chance(0.5)
    disk.crash({ keepWrites, keepCompactions })
    this.note({ type: "crash", keepWrites, keepCompactions })
    this.forget()
  }
  /** Puts the engine's data back to the time of `atKill`, with its unsynced writes. The log is kept as it is now. */
  private returnToKill(): void {
    const { atKill, disk, world } = this
    if (atKill === undefined) return
    world.log("disk loses writes from before the last kill")
    disk.crash({ keepCompactions: true })
    atKill.appended()
    const { groups } = atKill.openGroups()
    groups.clear()
    for (const [id, group] of disk.openGroups().groups) groups.set(id, group)
    this.putBack(atKill)
  }
  /** Simulates kill -9 without a power loss. The next process reads all unsynced writes. */
  processDied(): void {
    if (this.staysUnsynced && this.disk.pendingWrites > 0) this.atKill ??= this.disk.fork()
    const everything = { keepWrites: Number.MAX_SAFE_INTEGER, keepCompactions: true }
    this.disk.crash(everything)
    this.note({ type: "crash", ...everything })
    this.forget()
  }
  /**
   * Schedules `crash` for the next disk call of the kind `point`, either before or after that call changes the disk.
   * Returns a function that cancels the crash.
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
  /** Lets `writes` more writes succeed and makes all later writes fail. Returns a function that ends the fault. */
  failAfter(writes: number): () => void {
    this.mayHaveFailed = true
    this.failIn = writes
    return () => {
      this.failIn = undefined
    }
  }
  /** Lets `reads` more reads succeed and makes all later reads fail, until `repairReads` is called. */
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
    this.atKill = undefined
    this.disk = new MemoryDisk({ nodeSize: this.nodeSize })
    this.hasRotted = false
    this.lostWrites = new LostWrites()
    this.disarm()
  }

  /** Replaces the device by an earlier copy of it, and stops recording calls. The host must be down. */
  putBack(copy: MemoryDisk): void {
    this.isLeft = true
    this.atKill = undefined
    this.disk = copy
  }

  // ---- Bit rot: each method corrupts stored bytes, and returns false if there is nothing to corrupt.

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

  /**
   * Simulates the loss of the row's last write: the row gets its `older` value back, or disappears if none is given.
   * Reads do not fail afterwards. The engine must be open.
   */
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
            this.atKill = undefined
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
    // Recording stops at the first ordinary call after a corruption. Consecutive corruptions are all recorded.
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
      // A compaction gets no delay before it takes effect. Its caller has just checked the log, and the log must not
      // change in between. See logGc.ts.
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
          point === "sync" && this.atKill !== undefined ? this.syncingKilledWrites(effect) : effect,
          Effect.suspend(() => {
            this.changes++
            this.strike(host, generation, point, "after", totalMs - beforeMs)
            return this.isHung ? this.untilRepaired() : pause(totalMs - beforeMs)
          })
        )
      )
    })
  }

  /** Forgets `atKill` just before the sync, so that no crash can undo a sync that has taken effect. */
  private syncingKilledWrites(sync: Effect.Effect<void, EngineError>): Effect.Effect<void, EngineError> {
    return Effect.suspend(() => {
      this.atKill = undefined
      return sync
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
