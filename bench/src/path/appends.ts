/**
 * `bun bench/src/path/appends.ts`: what an append to the raft log costs, and the least that it could cost: the same bytes at
 * the end of a preallocated file, with a sync on the calling thread. See docs/internals/sqlite-engine.md.
 */
import { closeSync, fdatasyncSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeSqliteRaftLog } from "@reefkv/engine-sqlite"
import { Effect, Exit, Scope } from "effect"
import { median } from "../cluster/closedLoop.ts"
import { table } from "../report.ts"

const mib = 1024 * 1024
const data = new Uint8Array(330).fill(7)
/** Index, term, group and checksum of an entry in the file. */
const headBytes = 32
const rounds = 8
const appendsPerRound = 40

const ioOf = (name: string): number =>
  Number(new RegExp(`^${name}: (\\d+)`, "m").exec(readFileSync("/proc/self/io", "utf8"))?.[1] ?? 0)

const directory = mkdtempSync(join(tmpdir(), "reefkv-appends-"))
const scope = Scope.makeUnsafe()
const log = await Effect.runPromise(Scope.provide(makeSqliteRaftLog({ directory }), scope))
let lastIndex = 0
const toLog = (count: number): Promise<void> => {
  const entries = Array.from({ length: count }, () => ({ index: ++lastIndex, term: 1, kind: 0, data }))
  // The hard state changes with each append, because it has the commit index.
  return Effect.runPromise(log.append([{ groupId: 1, entries, state: new Uint8Array(24).fill(lastIndex) }]))
}

const file = openSync(join(directory, "preallocated"), "w+")
const fileBytes = 16 * mib
writeSync(file, new Uint8Array(fileBytes))
fdatasyncSync(file)
let position = 0
const toFile = async (count: number): Promise<void> => {
  const record = Buffer.alloc(count * (headBytes + data.length))
  for (let i = 0; i < count; i++) record.set(data, i * (headBytes + data.length) + headBytes)
  if (position + record.length > fileBytes) position = 0
  position += writeSync(file, record, 0, record.length, position)
  fdatasyncSync(file)
}

const rows = []
for (const count of [1, 16]) {
  const ways = [
    { name: "raft log", append: toLog, cpu: 0, bytes: 0, calls: 0, ms: [] as Array<number> },
    { name: "preallocated file", append: toFile, cpu: 0, bytes: 0, calls: 0, ms: [] as Array<number> }
  ]
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const way of ways) {
      const before = { cpu: process.cpuUsage(), bytes: ioOf("wchar"), calls: ioOf("syscw") }
      for (let i = 0; i < appendsPerRound; i++) {
        const startedMs = performance.now()
        await way.append(count)
        if (round > 0) way.ms.push(performance.now() - startedMs)
      }
      if (round === 0) continue
      const cpu = process.cpuUsage(before.cpu)
      way.cpu += cpu.user + cpu.system
      way.bytes += ioOf("wchar") - before.bytes
      way.calls += ioOf("syscw") - before.calls
    }
  }
  for (const { bytes, calls, cpu, ms, name } of ways) {
    const each = (sum: number) => sum / (rounds * appendsPerRound)
    rows.push([name, String(count), each(cpu), median(ms), each(bytes), each(calls)])
  }
}
console.log(table(["log", "entries", "CPU µs", "p50 ms", "bytes written", "write calls"], rows))
closeSync(file)
await Effect.runPromise(Scope.close(scope, Exit.void))
rmSync(directory, { recursive: true, force: true })
