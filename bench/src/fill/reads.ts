/** Single gets of a system that `bench fill` has filled: of a few keys, which its caches hold, and of all keys. */
import { counted } from "@reefkv/wire"
import { closedLoop } from "../cluster/closedLoop.ts"
import { type ClusterRow, interleaved, ratioToEtcd } from "../cluster/interleaved.ts"
import type { Target } from "../cluster/Target.ts"
import { keyOf, scattered, seedDefault, seededRandom } from "../process/seeded.ts"
import { table } from "../report.ts"
import { sized } from "../tiny.ts"

/** As many as `bench cluster` has. */
const hotKeys = 20_000
const concurrencies = [64, 256]
const rounds = 3
/** Splits and merges of files go on for some time after the last write. */
const settleMs = sized(20_000, 0)
/**
 * Before each set of keys, for every system. Caches are empty, and on two cores Bun needs about 15 s to compile the code of a get. Until
 * then its compiler takes most of a core.
 */
const warmUpSeconds = sized(20, 0.02)
/** What the gets of one system take besides their rounds. */
export const readsPreparationSeconds = settleMs / 1000 + 2 * warmUpSeconds

export const measureReads = async (
  target: Target,
  keys: number,
  seconds: number
): Promise<ReadonlyArray<ClusterRow>> => {
  process.stderr.write(`  ${target.name}: gets, with ${readsPreparationSeconds} s to settle and to warm up\n`)
  await Bun.sleep(settleMs)
  const random = seededRandom(seedDefault)
  const anyKey = () => keyOf(scattered(Math.floor(random() * keys)))
  const hot = Array.from({ length: hotKeys }, anyKey)
  const loads = [
    { operation: `${hotKeys} keys`, key: () => hot[Math.floor(random() * hotKeys)]! },
    { operation: "all keys", key: anyKey }
  ]
  const rows: Array<ClusterRow> = []
  for (const { key, operation } of loads) {
    for (const callers of concurrencies) {
      const run = (roundSeconds: number) =>
        closedLoop(target.pids, { callers, keysPerCall: 1, seconds: roundSeconds }, (done) => target.get(key(), done))
      if (callers === concurrencies[0]) await run(warmUpSeconds)
      rows.push(
        ...(await interleaved([{ name: target.name, run }], { operation, concurrency: callers, rounds, seconds }))
      )
    }
  }
  return rows
}

export const printReads = (rows: ReadonlyArray<ClusterRow>): void => {
  console.log(`\nsingle gets afterwards, medians of ${counted(rounds, "round")}`)
  console.log(
    table(
      ["system", "of", "c", "keys/s", "÷ etcd", "p99 ms", "server µs", "errors"],
      rows.map((row) => [
        row.system,
        row.operation,
        String(row.concurrency),
        row.keysPerSecond,
        ratioToEtcd(rows, row),
        row.p99Ms,
        row.serverCpuMicros,
        String(row.errors)
      ])
    )
  )
}
