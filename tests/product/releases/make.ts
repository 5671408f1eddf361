/**
 * `bun tests/product/releases/make.ts CHECKOUT`: writes the sample with the programs of an installed checkout, and keeps the
 * files in a folder that is named after its commit. Run it for each release, and commit the archives. Existing ones stay.
 * It takes several minutes, of which the handover sample sleeps for four.
 *
 * `--opened-by CHECKOUT` also keeps the embedded directory as it is after that later release has tried to open it.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { writeAged } from "./agedSample.ts"
import { writeChecked } from "./checkedSample.ts"
import { archiveKey, writeContinuous } from "./continuousSample.ts"
import { writeConversions } from "./convertedSample.ts"
import { writeEmptyTombstone } from "./emptyTombstoneSample.ts"
import { writeHandover } from "./handoverSample.ts"
import { writeMarked } from "./markedSample.ts"
import { firstPort, nodes } from "./nodeAddresses.ts"
import { writeOutboxes } from "./outboxSample.ts"
import { writePending } from "./pendingSample.ts"
import { placeIn } from "./placeIn.ts"
import { writeReferences } from "./referencesSample.ts"
import { splitKey, writeCollections, writeRaw, writeTxn } from "./sample.ts"
import { writeSplitParent, writeUnfinished } from "./unfinishedSample.ts"

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    "opened-by": { type: "string" },
    embedded: { type: "string" },
    aged: { type: "string" },
    outbox: { type: "string" },
    unfinished: { type: "string" },
    pending: { type: "string" },
    end: { type: "string" }
  }
})
if (positionals.length !== 1) throw new Error("usage: make.ts CHECKOUT [--opened-by CHECKOUT]")
const checkout = resolve(positionals[0]!)
const has = (path: string) => existsSync(join(checkout, path))
const load = (path: string, root = checkout) => import(placeIn(root, path))
const client = await load("client/src/index.ts")
/** Up to 0.13, `open` was a part of the client. */
const openOf = async (root = checkout) =>
  (await load("client/src/index.ts", root)).open ?? (await load("embedded/src/clients/open.ts", root)).open
const open = await openOf()
const { Effect } = await import(Bun.resolveSync("effect", join(checkout, "packages/client")))
const hasTransactions = has("packages/reefkv")
const nodePackage = has("packages/node") ? "node" : "process"
const formats = has("packages/format") ? "format/src" : "database/src/format"
/** The release that has nodes also has merges, migrations, and files that shrink. */
const hasNodes = existsSync(placeIn(checkout, `${nodePackage}/src/startNode.ts`))
/** The release that resumes backfills also has `keeps`. */
const hasKeeps = has("packages/database/src/format/backfillProgress.ts")
const { awaitCondition, awaitReplicated, flagArgs, spawnProcess, startCluster } = await load(
  `${nodePackage}/src/testing/index.ts`
)

const run = (...command: Array<string>): string => {
  const { exitCode, signalCode, stderr, stdout } = Bun.spawnSync(command)
  if (exitCode !== 0 && signalCode !== "SIGKILL") throw new Error(`${command.join(" ")}: ${stderr}`)
  return stdout.toString()
}

const split = (kv) => Effect.runPromise(kv.client.splitRegions([splitKey]))

/** In a process of its own, which may kill itself. */
const writeEmbedded = async (directory: string) => {
  const kv = await open(directory)
  await split(kv)
  await writeRaw(kv)
  if (hasTransactions) {
    await writeTxn(kv)
    const reefkv = await load("reefkv/src/index.ts")
    const db = await reefkv.open(`${directory}-collections`)
    await writeCollections(db, reefkv)
    if (values.end === "closed") await db.close()
  }
  if (values.end === "killed") process.kill(process.pid, "SIGKILL")
  await kv.close()
}
if (values.embedded !== undefined) {
  await writeEmbedded(values.embedded)
  process.exit(0)
}

/** The file is replaced by a smaller copy and then written anew, and regions merge. Then the application writes. */
const writeAgedEmbedded = async (directory: string) => {
  const file = () => statSync(join(directory, "store/data.db"))
  const fill = async (kv, prefix: string, mib: number) => {
    for (let i = 0; i < mib; i++) await kv.put(`${prefix}${i}`, new Uint8Array(1 << 20))
  }
  const session = async (use) => {
    await using kv = await open(directory)
    await use(kv)
  }
  await session(async (kv) => {
    await Effect.runPromise(kv.client.splitRegions([splitKey, "y", "z"]))
    await writeRaw(kv)
    await fill(kv, "bulk/kept/", 10)
    await fill(kv, "bulk/old/", 70)
  })
  await session(async (kv) => {
    const { ino } = file()
    await kv.deleteRange({ prefix: "bulk/old/" })
    await awaitCondition("data.db is replaced", () => file().ino !== ino || undefined)
  })
  await session(async (kv) => {
    await kv.deleteRange({ prefix: "bulk/" })
    await awaitCondition("data.db is small", () => file().size < 1 << 20 || undefined)
  })
  await session((kv) =>
    awaitCondition("the empty region is merged", async () => {
      return (await Effect.runPromise(kv.client.regions())).length === 3 || undefined
    })
  )
  const reefkv = await load("reefkv/src/index.ts")
  const db = await reefkv.open(directory)
  await writeAged(db, reefkv, hasKeeps)
  if (values.end === "killed") process.kill(process.pid, "SIGKILL")
  await db.close()
}
if (values.aged !== undefined) {
  await writeAgedEmbedded(values.aged)
  process.exit(0)
}

if (values.outbox !== undefined) {
  await writeOutboxes(await load("reefkv/src/index.ts"), await load("reefkv/src/engine.ts"), values.outbox)
  process.kill(process.pid, "SIGKILL")
}

if (values.unfinished !== undefined) {
  await writeUnfinished(load, formats, values.unfinished)
  process.kill(process.pid, "SIGKILL")
}

if (values.pending !== undefined) {
  const ctl = (...args: Array<string>) => run(process.execPath, join(checkout, "apps/ctl/src/main.ts"), ...args)
  await writePending(load, ctl, values.pending)
}

const commitOf = (root: string) => run("git", "-C", root, "rev-parse", "--short=8", "HEAD").trim()
const folder = join(import.meta.dir, commitOf(checkout))
mkdirSync(folder, { recursive: true })

/** `fill` gets an empty directory, and packs that or another one. */
const archive = async (name: string, fill: (directory: string, pack: (from: string) => void) => Promise<void>) => {
  const file = join(folder, `${name}.tar.gz`)
  if (existsSync(file)) return console.log(`${file} is there already`)
  const directory = mkdtempSync(join(tmpdir(), "reefkv-release-"))
  try {
    // RocksDB's own log says where it ran, and is not needed.
    await fill(directory, (from) => run("tar", "czf", file, "--exclude=LOG", "--owner=0", "--group=0", "-C", from, "."))
  } finally {
    rmSync(directory, { recursive: true })
  }
  console.log(`${file}: ${Math.ceil(Bun.file(file).size / 1024)} KiB`)
}

for (const end of ["closed", "killed"]) {
  const write = (directory: string) =>
    run(process.execPath, import.meta.path, checkout, "--embedded", join(directory, "store"), "--end", end)
  await archive(`embedded-${end}`, async (directory, pack) => {
    write(directory)
    pack(directory)
  })
  if (hasNodes) {
    await archive(`aged-${end}`, async (directory, pack) => {
      run(process.execPath, import.meta.path, checkout, "--aged", join(directory, "store"), "--end", end)
      pack(directory)
    })
  }
  const later = values["opened-by"]
  if (later === undefined) continue
  await archive(`embedded-${end}-opened-by-${commitOf(later)}`, async (directory, pack) => {
    write(directory)
    const open = await openOf(resolve(later))
    await open(join(directory, "store")).then(
      (kv) => kv.close(),
      (error) => console.log(error.message)
    )
    pack(directory)
  })
}

const startThree = async (engine: string) => {
  const address = (offset: number) => `127.0.0.1:${firstPort + offset}`
  const storeFlags = { "storage.api-version": hasTransactions ? "v2" : "v1ttl" }
  const cluster = await startCluster({ stores: 0, engine, storeFlags, schedulerFlags: { "server.addr": address(0) } })
  for (const n of [1, 2, 3]) await cluster.addStore({ "server.addr": address(n), "server.status-addr": address(n + 3) })
  await awaitReplicated(cluster.stores)
  return cluster
}
const connect = (cluster) => client.connect(cluster.scheduler.address, hasTransactions ? { apiVersion: "V2" } : {})

for (const engine of ["sqlite", "rocksdb"].filter((name) => has(`packages/engine-${name}`))) {
  for (const end of ["stopped", "killed"]) {
    await archive(`cluster-${engine}-${end}`, async (_, pack) => {
      await using cluster = await startThree(engine)
      await using kv = await connect(cluster)
      await split(kv)
      await writeRaw(kv)
      if (hasTransactions) await writeTxn(kv)
      const members = [...cluster.stores, cluster.scheduler]
      if (end === "killed") await Promise.all(members.map((member) => member.kill()))
      else for (const member of members) await member.stop()
      pack(cluster.workplace.directory)
    })
  }
}

if (has("packages/ctl/src/backup")) {
  await archive("backups", async (directory, pack) => {
    await using cluster = await startThree("memory")
    await using kv = await connect(cluster)
    const ctl = (...args: Array<string>) =>
      run(process.execPath, join(checkout, "apps/ctl/src/main.ts"), "--pd", cluster.scheduler.address, ...args)
    await split(kv)
    await writeTxn(kv, async () => void ctl("backup", join(directory, "first")))
    await writeRaw(kv)
    ctl("backup", "--since", join(directory, "first"), join(directory, "changes"))
    ctl("backup", join(directory, "whole"))
    writeFileSync(join(directory, "txn.jsonl"), ctl("export"))
    writeFileSync(join(directory, "raw.jsonl"), ctl("export", "--raw"))
    pack(directory)
  })
}

for (const end of hasNodes ? ["stopped", "killed"] : []) {
  await archive(`nodes-${end}`, async (directory, pack) => {
    const main = join(checkout, "packages/reefkv/src/cli/reefkv.ts")
    const endpoints = nodes.map(({ host }) => host)
    const started = nodes.map(({ folder, host, peers, statusPort, storePort }) => {
      const flags = {
        data: join(directory, folder),
        host,
        peers: peers.join(),
        "node.store-port": `${storePort}`,
        "node.status-port": `${statusPort}`
      }
      return spawnProcess({ name: folder, main, args: ["node", ...flagArgs(flags)] })
    })
    const ctl = (...args: Array<string>) => run(process.execPath, main, "ctl", "--pd", endpoints.join(), ...args)
    const untilWell = () => awaitCondition("the cluster is well", () => ctl("status"), 120_000)
    await untilWell()
    const kv = await client.connect(endpoints)
    await Effect.runPromise(kv.client.splitRegions([splitKey, "txn/030"]))
    await writeRaw(kv)
    await writeTxn(kv)
    await untilWell()
    const [, source, target] = await Effect.runPromise(kv.client.regions())
    ctl("merge", `${source.id}`, `${target.id}`)
    const reefkv = await load("reefkv/src/index.ts")
    const db = await reefkv.connect(endpoints)
    await writeAged(db, reefkv, hasKeeps)
    await Promise.all([db.close(), kv.close()])
    await Promise.all(started.map((node) => (end === "killed" ? node.kill() : node.stop())))
    pack(directory)
  })
}

for (const kind of has("packages/archive") || has("packages/backup") ? ["plain", "encrypted"] : []) {
  await archive(`continuous-${kind}`, async (directory, pack) => {
    const backup = { to: join(directory, "archive"), ...(kind === "encrypted" && { key: archiveKey }) }
    const between = await writeContinuous(await load("reefkv/src/index.ts"), join(directory, "store"), backup)
    writeFileSync(join(directory, "between"), between.toISOString())
    pack(directory)
  })
}

if (has("packages/backup/src/handover")) {
  await archive("handover", async (directory, pack) => {
    await writeHandover(await load("reefkv/src/index.ts"), directory)
    pack(directory)
  })
}

if (has("packages/reefkv/src/engine.ts")) {
  await archive("outbox", async (directory, pack) => {
    run(process.execPath, import.meta.path, checkout, "--outbox", directory)
    pack(directory)
  })
}

if (has("packages/embedded/src/convert")) {
  await archive("converted", async (directory, pack) => {
    const { convertDirectory } = await load("embedded/src/convert/convert.ts")
    const convert = (...args) => Effect.runPromise(convertDirectory(...args))
    pack(await writeConversions(await load("reefkv/src/index.ts"), convert, directory))
  })
}

if (has("packages/engine/src/resumedCheck.ts")) {
  await archive("checked", async (directory, pack) => {
    await writeChecked(open, load, Effect, directory)
    pack(directory)
  })
}

if (existsSync(placeIn(checkout, "engine-sqlite/src/file/commitCounter.ts"))) {
  await archive("marked", async (directory, pack) => {
    await writeMarked(load, Effect, directory)
    pack(directory)
  })
}

if (has("packages/database/src/collections/references")) {
  await archive("references", async (directory, pack) => {
    await writeReferences(await load("reefkv/src/index.ts"), join(directory, "store"))
    pack(directory)
  })
}

if (existsSync(placeIn(checkout, `${formats}/foldsInShape.ts`))) {
  await archive("unfinished", async (directory, pack) => {
    run(process.execPath, import.meta.path, checkout, "--unfinished", join(directory, "store"))
    await writeSplitParent(load, Effect, join(directory, "scheduler"))
    pack(directory)
  })
}

if (hasKeeps) {
  await archive("pending", async (directory, pack) => {
    run(process.execPath, import.meta.path, checkout, "--pending", directory)
    pack(directory)
  })
}

if (commitOf(checkout) === "644d2310") {
  await archive("empty-tombstone", async (directory, pack) => {
    await writeEmptyTombstone(load, Effect, join(directory, "store"))
    pack(directory)
  })
}
