/** `bun run chaos`: runs a cluster of real processes, adds faults, and checks the clients' histories. */
import { existsSync } from "node:fs"
import { tmpdir } from "node:os"
import { resolve } from "node:path"
import { parseArgs } from "node:util"
import { checkEngine } from "@reefkv/node"
import { messageOf } from "@reefkv/wire"
import { nodeMain } from "./Cluster.ts"
import { type DisturbanceName, disturbanceNames } from "./disturb/disturbances.ts"
import { hasOwnMounts, rerunWithOwnMounts, whyNoVolumes } from "./disturb/volumes.ts"
import { whyNoStrace } from "./power/strace.ts"
import { runChaos } from "./run.ts"

const usage = `bun run chaos [options]

  --minutes M     how long faults are added (default 2)
  --seed S        any text; the same seed draws the same faults (default: a new one, printed)
  --clients N     how many clients read and write at the same time (default 8)
  --engines LIST  of sqlite, rocksdb, and paths or packages of durable engines: the stores take them in turn (default sqlite)
  --sources LIST  of checkouts of ReefKV, to mix releases: the stores run them in turn (default: this one)
  --nodes         three nodes, which are killed, paused and stopped whole; no faults of links
  --disturb LIST  harmless disturbances instead of faults: all, or some of
                  ${disturbanceNames.join(", ")}
  --repeats N     how often each disturbance happens (default 4); it takes the place of --minutes

Exit code: 0 no errors, 1 errors found (logs and data of the processes are kept, the output says where), 2 invalid options.`

const { values } = parseArgs({
  args: process.argv.slice(2),
  options: {
    help: { type: "boolean", default: false },
    nodes: { type: "boolean", default: false },
    minutes: { type: "string", default: "2" },
    disturb: { type: "string" },
    repeats: { type: "string", default: "4" },
    sources: { type: "string" },
    seed: { type: "string" },
    clients: { type: "string", default: "8" },
    engines: { type: "string", default: "sqlite" }
  }
})

/** `process.exit` kills all processes that still run (Member.ts). */
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(1))

const positive = (name: string, text: string): number => {
  const value = Number(text)
  if (Number.isFinite(value) && value > 0) return value
  console.error(`error: --${name}: expected a number above 0, found ${text}`)
  process.exit(2)
}

const engineNamed = (name: string): Promise<string> =>
  checkEngine(name, { mustBeDurable: true }).catch(({ message }: Error) => {
    console.error(`error: --engines: ${message}`)
    process.exit(2)
  })

const checkoutAt = (path: string): string => {
  if (existsSync(resolve(path, nodeMain))) return resolve(path)
  console.error(`error: --sources: ${path} is no checkout of ReefKV`)
  process.exit(2)
}

const disturbancesIn = (list: string): ReadonlyArray<DisturbanceName> => {
  const names = list === "all" ? disturbanceNames : list.split(",")
  const unknown = names.find((name) => !disturbanceNames.some((known) => known === name))
  const problem =
    (unknown === undefined ? undefined : `no disturbance is named "${unknown}"`) ??
    (values.nodes ? "it cannot be combined with --nodes" : (whyNoStrace() ?? whyNoVolumes(tmpdir())))
  if (problem === undefined) return disturbanceNames.filter((name) => names.includes(name))
  console.error(`error: --disturb: ${problem}`)
  process.exit(2)
}

if (values.help) {
  console.log(usage)
  process.exit(0)
}
const disturbances =
  values.disturb === undefined
    ? undefined
    : { names: disturbancesIn(values.disturb), repeats: Math.ceil(positive("repeats", values.repeats)) }
if (disturbances !== undefined && !hasOwnMounts) process.exit(await rerunWithOwnMounts())
const seed = values.seed ?? String(crypto.getRandomValues(new Uint32Array(1))[0])
/** A disturbance lasts a few seconds, but waits for restarts and calls. */
const disturbanceSecondsMax = 60
const seconds =
  disturbances === undefined
    ? positive("minutes", values.minutes) * 60
    : disturbances.names.length * disturbances.repeats * disturbanceSecondsMax
/** More than the sum of all timeouts before and after the faults. */
const judgingMaxMs = 15 * 60_000
setTimeout(
  () => {
    console.error("error: the run exceeded its time limit")
    process.exit(1)
  },
  seconds * 1_000 + judgingMaxMs
).unref()

try {
  const { broken, totals, directory } = await runChaos({
    seed,
    seconds,
    clients: Math.ceil(positive("clients", values.clients)),
    engines: await Promise.all(values.engines.split(",").map(engineNamed)),
    layout: values.nodes ? "nodes" : "apart",
    checkouts: values.sources?.split(",").map(checkoutAt),
    disturbances,
    print: console.log
  })
  for (const line of totals) console.log(line)
  const what = disturbances === undefined ? `${values.minutes} minutes of faults` : `${disturbances.repeats} repeats`
  if (broken.length === 0) console.log(`clean (seed ${seed}, ${what})`)
  else {
    console.log(`\n${broken.length} errors (seed ${seed}); logs and data are in ${directory}:`)
    for (const what of broken) console.log(`- ${what}`)
  }
  process.exit(broken.length === 0 ? 0 : 1)
} catch (error) {
  console.error(`error: ${messageOf(error)}`)
  process.exit(1)
}
