/**
 * `bench failover --rate N`: the latency of gets and inserts that arrive on a fixed schedule, on one node, on three, and on three
 * whose regions keep splitting. Each call is a transaction. A latency counts from the planned start, so a pause also counts for the calls that it has delayed.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { connect, type Kv } from "@reefkv/client"
import { freeAddresses } from "@reefkv/node/testing"
import { openControl, settleTimeoutMs } from "../cluster/control.ts"
import { type Engine, ownRoot, untilReplicated } from "../cluster/reefkv.ts"
import { type Child, spawnChild, until } from "../process/child.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"

export interface SteadyOptions {
  readonly engine: Engine
  /** Gets a second, and as many inserts. */
  readonly rate: number
  readonly seconds: number
  readonly setups: ReadonlyArray<SetupName>
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const steadyDefaults = { seconds: 30 } as const

const smallRegions = { "region-max-size": "192KiB", "region-split-size": "128KiB", "split-check-interval": "100ms" }
const setups = {
  one: { nodes: 1, flags: [] },
  three: { nodes: 3, flags: [] },
  splitting: { nodes: 3, flags: Object.entries(smallRegions).flatMap(([key, size]) => [`--raftstore.${key}`, size]) }
} as const
export type SetupName = keyof typeof setups
export const setupNames: ReadonlyArray<SetupName> = ["one", "three", "splitting"]

const readKeys = 100
const value = new Uint8Array(256).fill(7)
/** This share of the duration runs first and is not counted, because the runtime is still compiling. */
const warmUpShare = 1 / 3
const slowMs = 150

export interface Latencies {
  readonly calls: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly maxMs: number
  /** Calls that took longer than `slowMs`. */
  readonly slow: number
}

export const latenciesOf = (all: ReadonlyArray<number>): Latencies => {
  const sorted = all.toSorted((a, b) => a - b)
  const at = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN
  const slow = sorted.filter((ms) => ms > slowMs).length
  return { calls: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), p999Ms: at(0.999), maxMs: at(1), slow }
}

type Calls = Record<"get" | "insert", Latencies>

/** Rejects at the end if a call has failed. */
const callSteadily = async (kv: Kv, prefix: string, rate: number, seconds: number): Promise<Calls> => {
  const gets: Array<number> = []
  const inserts: Array<number> = []
  const errors: Array<unknown> = []
  const open: Array<Promise<unknown>> = []
  const startMs = performance.now()
  for (let n = 0; n < rate * seconds; n++) {
    const dueMs = startMs + (1_000 * n) / rate
    while (performance.now() < dueMs) await sleep(Math.max(0, dueMs - performance.now()))
    const time = (call: Promise<unknown>, into: Array<number>): Promise<number> =>
      call.then(
        () => into.push(performance.now() - dueMs),
        (error: unknown) => errors.push(error)
      )
    open.push(
      time(
        kv.transaction((tx) => tx.get(`read/${n % readKeys}`)),
        gets
      )
    )
    open.push(
      time(
        kv.transaction((tx) => tx.put(`${prefix}/${String(n).padStart(9, "0")}`, value)),
        inserts
      )
    )
  }
  await Promise.all(open)
  if (errors.length > 0) throw new Error(`${errors.length} calls failed, the first with: ${String(errors[0])}`)
  return { get: latenciesOf(gets), insert: latenciesOf(inserts) }
}

const measure = async (root: string, name: SetupName, options: SteadyOptions): Promise<Calls & { splits: number }> => {
  const { engine, rate, seconds } = options
  const { flags, nodes } = setups[name]
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-steady-"))
  const peers = freeAddresses(nodes)
  const children: ReadonlyArray<Child> = peers.map((host, i) =>
    spawnChild(`node ${i + 1}`, [
      ...[process.execPath, join(root, "packages/reefkv/src/cli/reefkv.ts"), "node"],
      ...["--data", join(directory, `node-${i + 1}`), "--host", host, "--storage.engine", engine, ...flags],
      ...(nodes > 1 ? ["--peers", peers.join()] : [])
    ])
  )
  const read = async <A>(path: string): Promise<A | undefined> => {
    const reply = await fetch(`http://${peers[0]}/pd/api/v1/${path}`, { proxy: false })
    return reply.ok ? ((await reply.json()) as A) : undefined
  }
  const regions = async (): Promise<number> =>
    (await until("the list of regions", settleTimeoutMs, () => read<{ count: number }>("regions"))).count
  try {
    await Promise.all(children.map((child) => child.line(/listening on/)))
    if (nodes > 1) {
      const leader = await until("a leader of the schedulers", settleTimeoutMs, () => read<{ name: string }>("leader"))
      const control = await openControl(leader.name)
      await untilReplicated(control, nodes).finally(() => control.close())
    }
    await using kv = await connect(peers)
    for (let n = 0; n < readKeys; n++) await kv.transaction((tx) => tx.put(`read/${n}`, value))
    await callSteadily(kv, "warm", rate, seconds * warmUpShare)
    const before = await regions()
    const calls = await callSteadily(kv, "work", rate, seconds)
    return { ...calls, splits: (await regions()) - before }
  } finally {
    await Promise.all(children.map((child) => child.stop("SIGKILL")))
    await rm(directory, { recursive: true, force: true, maxRetries: 5 })
  }
}

export const benchSteady = async (options: SteadyOptions): Promise<void> => {
  console.log(environmentLine(environment(undefined)))
  const checkouts = [{ checkout: "this", root: ownRoot }]
  if (options.against !== undefined) checkouts.push({ checkout: options.against, root: resolve(options.against) })
  const results: Array<Latencies & { setup: SetupName; checkout: string; call: string; splits: number }> = []
  for (const setup of options.setups) {
    for (const { checkout, root } of checkouts) {
      const { splits, ...calls } = await measure(root, setup, options)
      for (const [call, latencies] of Object.entries(calls))
        results.push({ setup, checkout, call, ...latencies, splits })
    }
  }
  console.log(`${options.rate} gets and ${options.rate} inserts a second, latencies in ms`)
  const head = ["nodes", "checkout", "call", "calls", "p50", "p99", "p99.9", "max", `over ${slowMs} ms`, "splits"]
  const rows = results.map((one) => [
    ...[one.setup, one.checkout, one.call, String(one.calls)],
    ...[one.p50Ms, one.p99Ms, one.p999Ms, one.maxMs].map((ms) => ms.toFixed(1)),
    ...[String(one.slow), String(one.splits)]
  ])
  console.log(table(head, rows))
  await writeJson(options.json, { rate: options.rate, results })
}
