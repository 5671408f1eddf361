/**
 * Replays the data calls of a simulated store on RocksDB and on the memory engine. Both must give the same answers (see the
 * Mirror), and have the same content after each crash.
 *
 * At seeded times the files are copied and opened. After a killed process the copy must have all writes. After a power loss the
 * journal ends at a random byte after the last sync, and the copy must have exactly the batches that end before this byte. At other
 * seeded times the engine is closed and opened, which moves the journal's batches into RocksDB's files.
 *
 * The raft log of this engine is that of SQLite, which replay.ts tests.
 */
import { mkdirSync, rmSync, truncateSync } from "node:fs"
import { join } from "node:path"
import type { EngineService } from "@reefkv/engine"
import { copyRunningStore, dumpView, makeMirrorEngine } from "@reefkv/engine/testing"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { type Binding, openRocksdbEngine, type RocksdbEngineHandle } from "@reefkv/engine-rocksdb"
import { batchOf, type DiskCall, Rng } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"
import { journalOf, lengthOf, loseTail } from "./journalFiles.ts"
import { lostCalls } from "./lostCalls.ts"
import type { ReplayOptions } from "./ReplayOptions.ts"

/**
 * The probability that the engine is reopened after a write. Reopening also keeps the journal too small for a
 * background flush, so the first journal file has all batches.
 */
const reopenChance = 0.03

/** Returns the number of copies that were tested. Throws at the first difference. */
export const replayRocksdb = (binding: Binding, calls: ReadonlyArray<DiskCall>, options: ReplayOptions): number =>
  new RocksdbReplay(binding, calls, options).run()

class RocksdbReplay {
  private readonly binding: Binding
  private readonly calls: ReadonlyArray<DiskCall>
  private readonly options: ReplayOptions
  private readonly rng: Rng
  /** The replay must not flush the writes that a crash loses. */
  private readonly lost: ReadonlySet<DiskCall>
  private readonly disk = new MemoryDisk()
  private directory: string
  private life = 0
  private rocksdb: RocksdbEngineHandle | undefined
  private memory: EngineService | undefined
  private both: EngineService | undefined
  /** The length of the journal at the last sync or flush, and after each write since then. */
  private syncedEnd = 0
  private ends: Array<number> = []
  private copies = 0

  constructor(binding: Binding, calls: ReadonlyArray<DiskCall>, options: ReplayOptions) {
    this.binding = binding
    this.calls = calls
    this.options = options
    this.rng = new Rng(`rocksdb ${options.seed}`)
    this.lost = lostCalls(calls)
    this.directory = join(options.directory, "0")
  }

  run(): number {
    const { calls, options, rng } = this
    mkdirSync(this.directory, { recursive: true })
    try {
      for (const [i, call] of calls.entries()) {
        // Stop at the first bit flip, because the engines would answer later calls differently. See replay.ts.
        if (call.type === "rot") break
        try {
          this.do(call)
          if (this.rocksdb !== undefined && rng.chance(options.copies / calls.length)) this.tryCrash()
        } catch (cause) {
          const problem = messageOf(cause)
          throw new Error(`call ${i} of ${calls.length}, ${call.type}: ${problem}`, { cause })
        }
      }
      return this.copies
    } finally {
      this.close()
      rmSync(options.directory, { recursive: true, force: true })
    }
  }

  private do(call: DiskCall): void {
    switch (call.type) {
      case "open":
        this.memory = makeMemoryEngine({ disk: this.disk })
        this.reopen()
        return
      case "write":
        Effect.runSync(this.both!.write(batchOf(call.ops), { sync: call.sync }))
        if (call.sync) this.noteSynced()
        else this.ends.push(lengthOf(journalOf(this.directory)))
        if (!this.lost.has(call) && this.rng.chance(reopenChance)) this.reopen()
        return
      case "sync":
        Effect.runSync(this.both!.sync)
        this.noteSynced()
        return
      case "crash":
        this.crash(call.keepWrites)
        return
    }
  }

  private noteSynced(): void {
    this.syncedEnd = lengthOf(journalOf(this.directory))
    this.ends = []
  }

  private openFiles(directory: string): RocksdbEngineHandle {
    return openRocksdbEngine(this.binding, { directory, syncThread: false })
  }
  private reopen(): void {
    this.close()
    this.rocksdb = this.openFiles(this.directory)
    this.both = makeMirrorEngine(this.memory!, this.rocksdb)
    this.noteSynced()
    this.compare(this.rocksdb, this.disk.pendingWrites, "after opening")
  }
  private close(): void {
    if (this.rocksdb !== undefined) Effect.runSync(this.rocksdb.close)
    this.rocksdb = undefined
  }

  private compare(found: RocksdbEngineHandle, keepWrites: number, when: string): void {
    const disk = this.disk.fork()
    disk.crash({ keepWrites })
    const has = dumpView(found.latest).join("\n")
    const wanted = dumpView(makeMemoryEngine({ disk }).latest).join("\n")
    if (has !== wanted) throw new Error(`${when} RocksDB holds\n${has}\nand should hold\n${wanted}`)
  }

  /** Repeats a crash of the run: the same number of unsynced writes remains. The next open compares the content. */
  private crash(keepWrites: number): void {
    if (this.rocksdb === undefined) return
    const next = join(this.options.directory, String(++this.life))
    copyRunningStore(this.directory, next)
    const kept = this.ends.length - Math.max(0, this.disk.pendingWrites - keepWrites)
    truncateSync(journalOf(next), kept === 0 ? this.syncedEnd : this.ends[kept - 1]!)
    this.close()
    rmSync(this.directory, { recursive: true })
    this.directory = next
    this.disk.crash({ keepWrites })
  }

  /** Tests copies of the current files after a killed process and after a power loss. */
  private tryCrash(): void {
    const { disk, ends, rng, syncedEnd } = this
    this.copies++
    const end = ends.at(-1) ?? syncedEnd
    this.tryCopy("killed:", end, disk.pendingWrites)
    const at = syncedEnd + rng.below(end - syncedEnd + 1)
    const lost = ends.filter((one) => one > at).length
    this.tryCopy(`without power at byte ${at} of ${syncedEnd} to ${end}:`, at, disk.pendingWrites - lost)
  }

  private tryCopy(how: string, journalEnd: number, keepWrites: number): void {
    const copy = join(this.options.directory, "copy")
    copyRunningStore(this.directory, copy)
    loseTail(journalOf(copy), journalEnd, this.rng)
    const engine = this.openFiles(copy)
    try {
      this.compare(engine, keepWrites, how)
    } finally {
      Effect.runSync(engine.close)
      rmSync(copy, { recursive: true })
    }
  }
}
