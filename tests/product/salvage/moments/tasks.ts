/** The background tasks. A name with a suffix is another way or another side of the same task. */
import { rmSync, statSync } from "node:fs"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"
import { inCheckout } from "../product.ts"
import { Embedded, settle, writeLastRound } from "./Embedded.ts"
import type { EngineName, Limits } from "./engines.ts"
import { Replicas } from "./Replicas.ts"
import { errorOf, finish, type Task } from "./Subject.ts"
import { pause } from "./time.ts"

const { convertDirectory } = await import(inCheckout("embedded/src/convert/convert.ts"))

const both = ["sqlite", "rocksdb"] as const
const byCopy = { vacuumBytesMax: 0, searchedBytesMax: 0 }
const ofStore = /(^|\/)store\//

const withLastRoundInMemory = async (root: string, engine: EngineName): Promise<Embedded> => {
  const subject = await Embedded.from(root, engine, "unfinished")
  await subject.start(root)
  await writeLastRound(subject.db!)
  if (engine === "rocksdb") await settle()
  return subject
}

/** An open snapshot keeps the flushed pages in the write-ahead log. */
const flushWithoutCheckpoint = ({ engine }: Embedded): Promise<void> =>
  Effect.runPromise(Effect.scoped(Effect.andThen(engine.snapshot, engine.flush)))

/** The first step of reclaiming comes before the check after the start. */
const shrinking = (name: string, shrink: Limits["shrink"], more: Partial<Task> = {}): Task => ({
  name,
  engines: ["sqlite"],
  files: ofStore,
  async prepare(root, engine) {
    const subject = await Embedded.from(root, engine, "hollow", { shrink })
    await subject.start(root)
    const file = join(root, "db/store/data.db")
    const { ino, size } = statSync(file)
    const isDone = () => statSync(file).size < size / 2 && (statSync(file).ino !== ino) === (more.draft !== undefined)
    return { subject, run: () => finish(subject, name, isDone) }
  },
  ...more
})

const snapshot = (name: string, receiver: 0 | 2): Task => ({
  name,
  engines: both,
  files: ofStore,
  async prepare(root, engine) {
    // The receiver writes the snapshot to its file while it applies it, or with RocksDB when it stops.
    const subject = await Replicas.from(root, engine, {
      limits: receiver === 0 ? { sqlite: { tableBytes: 16_384 } } : {}
    })
    const [from, to] = [subject.stores[receiver === 0 ? 1 : 0]!, subject.stores[receiver]!]
    await subject.leadOn(from)
    const peer = subject.peerOn(to)
    await subject.admin({ type: "changePeers", changes: [{ changeType: 1, peer }] })
    subject.events.length = 0
    const isApplied = () => subject.events.some((one) => one.type === "SnapshotApplied" && one.storeId === to.storeId)
    const run = async () => {
      await finish(subject, name, () => isApplied() && subject.isWhole())
      if (to === subject.first && engine === "rocksdb") await subject.stop()
    }
    return { subject, run }
  }
})

export const tasks: ReadonlyArray<Task> = [
  {
    name: "flush",
    engines: ["sqlite"],
    files: ofStore,
    async prepare(root, engine) {
      const subject = await withLastRoundInMemory(root, engine)
      return { subject, run: () => flushWithoutCheckpoint(subject) }
    }
  },
  {
    name: "flush-at-close",
    engines: both,
    files: ofStore,
    async prepare(root, engine) {
      const subject = await withLastRoundInMemory(root, engine)
      return { subject, run: () => subject.stop() }
    }
  },
  {
    name: "checkpoint",
    engines: ["sqlite"],
    files: ofStore,
    async prepare(root, engine) {
      const subject = await withLastRoundInMemory(root, engine)
      await flushWithoutCheckpoint(subject)
      await subject.write()
      return { subject, run: () => Effect.runPromise(subject.engine.flush) }
    }
  },
  shrinking("shrink", { vacuumBytesMax: 0 }),
  shrinking("shrink-by-vacuum", {}),
  shrinking("copy", byCopy, { draft: /data\.db\.next/ }),
  {
    // These are ordinary writes: their loss must be reported, but can reach the place of data.db.
    name: "copy-with-flush",
    engines: ["sqlite"],
    files: /data\.db\.next/,
    async prepare(root, engine) {
      const subject = await Embedded.from(root, engine, "hollow", { shrink: byCopy })
      await subject.start(root)
      // The complete copy waits for this snapshot.
      const scope = Scope.makeUnsafe()
      await Effect.runPromise(Scope.provide(subject.engine.snapshot, scope))
      await settle()
      await subject.write()
      const file = join(root, "db/store/data.db")
      const { ino } = statSync(file)
      const run = async () => {
        await Effect.runPromise(Effect.ensuring(subject.engine.flush, Scope.close(scope, Exit.void)))
        await finish(subject, "the copy", () => statSync(file).ino !== ino)
      }
      return { subject, run }
    }
  },
  {
    name: "scrub",
    onlyReads: true,
    engines: both,
    files: ofStore,
    async prepare(root, engine) {
      const subject = await Replicas.from(root, engine, { scrubIntervalMs: 3_000 })
      const { counters } = subject.first.running!.handle
      const before = counters.scrubs
      return { subject, run: () => finish(subject, "the scrub", () => counters.scrubs > before) }
    }
  },
  {
    name: "check-at-start",
    onlyReads: true,
    engines: ["sqlite"],
    files: ofStore,
    async prepare(root, engine) {
      const subject = await Embedded.from(root, engine, "complete")
      await subject.start(root)
      await pause(500)
      const digests = subject.engine.digests!
      const { verify } = digests
      const checked = new Set<string>()
      digests.verify = (cf, range) => Effect.tap(verify(cf, range), () => Effect.sync(() => checked.add(cf)))
      const isDone = () => ["raft", "default", "write", "lock"].every((cf) => checked.has(cf))
      return { subject, run: () => finish(subject, "the check", isDone) }
    }
  },
  {
    name: "consistency-check",
    onlyReads: true,
    engines: both,
    files: ofStore,
    async prepare(root, engine) {
      const subject = await Replicas.from(root, engine)
      const run = async () => {
        subject.events.length = 0
        await subject.admin({ type: "consistencyCheck" })
        const hashes = () => subject.events.flatMap((one) => (one.type === "ConsistencyChecked" ? one.hash : []))
        await subject.until(() => hashes().length === 3, 1_000)
        if (hashes().length < 3 || new Set(hashes()).size > 1) throw new Error(`the hashes are ${hashes()}`)
      }
      return { subject, run }
    }
  },
  { ...snapshot("snapshot-sent", 2), onlyReads: true },
  { ...snapshot("snapshot-received", 0), stopsWith: "rocksdb" },
  {
    name: "log-compaction",
    // RocksDB has the same raft.db.
    engines: ["sqlite"],
    files: /raft\.(db|journal)/,
    async prepare(root, engine) {
      const subject = await Replicas.from(root, engine, { limits: { sqlite: { logJournalBytes: 8_192 } } })
      const { appliedIndex } = subject.replicaOn(subject.first)!
      const run = async () => {
        await subject.admin({ type: "compactLog", index: appliedIndex - 1 })
        // The entries leave raft.db when the journal has switched its files.
        await subject.writeRound(1)
        await subject.writeRound(2)
        await subject.until(() => false, 1_500)
      }
      return { subject, run }
    }
  },
  {
    name: "backup",
    onlyReads: true,
    engines: both,
    files: ofStore,
    async prepare(root, engine) {
      const subject = await Embedded.from(root, engine, "complete")
      await subject.start(root)
      await settle()
      const folder = `${root}.saved`
      const run = async () => {
        rmSync(folder, { recursive: true, force: true })
        await subject.db!.backup(folder)
        subject.backup = folder
      }
      return { subject, run }
    }
  },
  {
    name: "conversion",
    engines: both,
    files: ofStore,
    draft: /^converted/,
    async prepare(root, engine) {
      const subject = await Embedded.from(root, engine, "complete")
      const place = { folder: "converted", engine: both.find((other) => other !== engine)! }
      const run = async () => {
        const options = { source: join(root, "db"), target: join(root, place.folder), onStep() {} }
        const error = await errorOf(Effect.runPromise(convertDirectory(options, place.engine)))
        // After a failed close, RocksDB opens the same path only in a new process.
        if (error !== undefined && place.engine === "rocksdb" && /\.(sst|blob)\b/.test(error)) place.folder += "-again"
        // The first attempt has reported an earlier failure than that of its close, so only this attempt learns of it.
        if (error?.includes("previous close failed") && options.target !== join(root, place.folder)) return run()
        if (error !== undefined) throw new Error(error)
        subject.place = place
      }
      return { subject, run }
    }
  }
]
