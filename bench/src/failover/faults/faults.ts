/**
 * `bench failover --faults`: what a half-broken machine costs a client, beside a dead one.
 *
 * `bench failover --faults` needs Linux, root, and the packages `iproute2`, `nftables` and `strace`. The client and the
 * three servers run in temporary network namespaces, where packets are dropped. To slow a disk, `strace` delays each
 * sync by 600 ms, which also makes other system calls dearer.
 *
 * - The cluster. Each fault gets a new cluster with 16 regions, API V2 and otherwise default settings. The faulty node
 *   leads all regions and the schedulers. For etcd, the faulty member is the leader. A fault lasts 25 s.
 * - The load. Eight callers write small values to 1,000 keys, and each waits 10 ms between writes. For ReefKV, each
 *   write is a transaction. With this light load, throughput reflects the latency of a write, not the cluster's
 *   capacity.
 * - A pause is the longest time between two successful writes of one caller, or between two changes in a watch of all
 *   keys.
 * - The clients. etcd gets a better client than its own: this client uses a healthy member, and repeats a put every 200
 *   ms until one is answered. ReefKV's client gets all three addresses, and must find the working ones by itself.
 *
 * The results of `loss` vary widely between runs, because TCP doubles its timeout after each lost packet.
 */
import { rmSync } from "node:fs"
import { mkdtemp } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { etcdVersion } from "../../cluster/etcd.ts"
import type { Engine } from "../../cluster/reefkv.ts"
import { etcdName } from "../../cluster/systems.ts"
import { environment, environmentLine, table, writeJson } from "../../report.ts"
import { commandSources } from "../nodes.ts"
import { closeTrio } from "../Trio.ts"
import { startEtcdSubject } from "./etcdSubject.ts"
import type { Fault } from "./inject.ts"
import { type FaultResult, measureFault } from "./measureFault.ts"
import { isInOwnNamespace, makeMachines, runInOwnNamespace } from "./namespaces.ts"
import { startReefSubject } from "./reefSubject.ts"
import { keyCount, type Role } from "./Subject.ts"

export const faultSystems = ["reefkv", "etcd"] as const

export interface FaultsOptions {
  readonly faults: ReadonlyArray<Fault>
  readonly systems: ReadonlyArray<(typeof faultSystems)[number]>
  readonly role: Role
  readonly engine: Engine
  readonly regions: number
  readonly seconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const faultsDefaults = { regions: 16, seconds: 25 } as const

/** The seconds after which the rate should be back: the aim, and the goal. */
const earlySecond = 5
const lateSecond = 15

export const benchFaults = async (options: FaultsOptions): Promise<void> => {
  const { faults, regions, seconds } = options
  if (!Number.isInteger(seconds) || seconds <= earlySecond) {
    throw new Error(`--seconds: expected an integer greater than ${earlySecond}, got ${seconds}`)
  }
  if (!Number.isInteger(regions) || regions < 1 || regions > keyCount) {
    throw new Error(`--regions: expected an integer between 1 and ${keyCount}, got ${regions}`)
  }
  if (!isInOwnNamespace()) {
    process.exitCode = await runInOwnNamespace(faults.includes("slow") ? ["strace"] : [])
    return
  }
  const version = etcdVersion()
  console.log(environmentLine(environment(version)))
  if (version === undefined) console.log("etcd is not installed: only ReefKV is measured, without a comparison.")
  const parent = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-faults-"))
  process.once("exit", () => rmSync(parent, { recursive: true, force: true, maxRetries: 5 }))
  const machines = await makeMachines(3)
  const results: Array<FaultResult> = []
  for (const fault of ["dead", ...faults] as const) {
    for (const system of options.systems.filter((one) => one !== "etcd" || version !== undefined)) {
      const directory = await mkdtemp(join(parent, "cluster-"))
      const subject = await (system === "etcd"
        ? startEtcdSubject(directory, machines)
        : startReefSubject({ ...options, main: commandSources }, directory, machines))
      try {
        const result = await measureFault(subject, machines, { ...options, fault })
        results.push(result)
        const lines = [
          `${subject.name}, ${fault}, writes in each second: ${result.writes.join(" ")}`,
          ...new Set(result.errors)
        ]
        process.stderr.write(`  ${lines.join("\n    ")}\n`)
      } finally {
        await closeTrio(subject)
      }
    }
  }
  console.log(`\n${faultsReport(results)}`)
  await writeJson(options.json, { bench: "failover", environment: environment(version), options, results })
}

/** NaN if the run has no such seconds. */
const rateOf = ({ writes }: FaultResult, from: number, to?: number): number => {
  const some = writes.slice(from, to)
  return some.reduce((sum, count) => sum + count, 0) / some.length
}

export const faultsReport = (results: ReadonlyArray<FaultResult>): string => {
  const rows = results.map((result) => {
    const { errors, fault, system, watchPauseMs, writePauseMs } = result
    const dead = results.find((one) => one.system === system && one.fault === "dead")!
    const rates = (from: number, to?: number) => [
      rateOf(result, from, to),
      rateOf(result, from, to) / rateOf(dead, from, to)
    ]
    return [
      `${fault}, ${system}`,
      writePauseMs,
      watchPauseMs,
      ...rates(earlySecond, lateSecond),
      ...rates(lateSecond),
      String(errors.length)
    ]
  })
  const header = [
    "fault",
    "writes pause, ms",
    "watch pause, ms",
    `${earlySecond}-${lateSecond} s, per s`,
    "of dead",
    `from ${lateSecond} s, per s`,
    "of dead",
    "failed"
  ]
  const said = results
    .filter(({ system }) => system !== etcdName)
    .map(
      ({ fault, status }) =>
        `${fault}: ${status === undefined ? "no problem" : `after ${(status.afterMs / 1_000).toFixed(1)} s, ${status.text}`}`
    )
  return [table(header, rows), "", "The first problem of a machine in the status", ...said].join("\n")
}
