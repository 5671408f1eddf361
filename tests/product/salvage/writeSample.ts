/**
 * `bun writeSample.ts ROOT ENGINE COUNT SEED` writes the directories `closed`, `killed` and `earlier`. Equal arguments give equal
 * files, except for the salts in SQLite's write-ahead logs. For that, this process replaces its clocks, timers, syncs and random
 * numbers before it loads the database.
 */
import { createHash } from "node:crypto"
import { join } from "node:path"
import { copyRunningStore } from "../../../packages/engine/src/testing/copyRunningStore.ts"

const [root = "", engine, count, seed] = process.argv.slice(2)
const workload = { count: Number(count), seed: Number(seed) }
const [fs, os, timers] = [require("node:fs"), require("node:os"), require("node:timers")]

let draws = 0
const draw = () => createHash("sha256").update(`${seed} ${draws++}`).digest()
Math.random = () => draw().readUInt32BE() / 2 ** 32

let elapsedMs = 0
Date.now = () => Date.UTC(2025, 0, 1) + elapsedMs
performance.now = () => elapsedMs
process.hrtime.bigint = () => BigInt(elapsedMs) * 1_000_000n
os.uptime = () => elapsedMs / 1_000

// The time stands still during a round, so only timers without a delay ring.
const { setTimeout: realTimeout } = timers
const neverMs = 2 ** 31 - 1
timers.setTimeout = (ring: () => void, ms = 0, ...rest: Array<unknown>) =>
  realTimeout(ring, ms > 0 ? neverMs : 0, ...rest)
globalThis.setTimeout = timers.setTimeout
fs.fdatasync = (_: number, done: (error: null) => void) => setImmediate(done, null)

const { inCheckout, open } = await import("./product.ts")
const { rounds, writeRound } = await import("./workload.ts")

// SQLite itself draws the id of a store's files.
const Sqlite = require(Bun.resolveSync("better-sqlite3", inCheckout("engine-sqlite")))
const { prepare } = Sqlite.prototype
Sqlite.prototype.prepare = function (text: string) {
  return prepare.call(
    this,
    text.replace("randomblob(16)", () => `x'${draw().toString("hex", 0, 16)}'`)
  )
}

const closed = join(root, "closed")
for (const round of rounds) {
  const isLast = round === rounds.at(-1)
  if (isLast) fs.cpSync(closed, join(root, "earlier"), { recursive: true })
  await using db = await open(closed, { engine: engine === "rocksdb" ? "rocksdb" : "sqlite" })
  await writeRound(db, workload, round)
  if (isLast) copyRunningStore(closed, join(root, "killed"))
  elapsedMs += 1_000
}
