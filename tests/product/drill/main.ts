/**
 * Runs an application on three small machines: three instances of the built package on Node, with TLS, SQL, a live query
 * and a consumer. All calls have the default timeouts.
 *
 * For each phase, it prints the failed calls, the waits, the SQL rebuilds, and each instance's CPU share and memory.
 * It exits with 1 if data is wrong, an instance crashes, a phase hangs, or a call fails in steady, kill or deploy.
 * It needs the right to create control groups on Linux.
 *
 *   --cpu CORES      the limit of each instance (default 0.25). Loading and the final check have no limit
 *   --calls N        the calls a second to each ready instance (default 2)
 *   --phases A,B     of grow, steady, kill, deploy, lose-disk and kill-all (default: all). Without grow, the cluster
 *                    first grows without a limit
 *   --rows N         the rows of the collection with three indexes (default 50000)
 *   --tarball FILE   the package of another release (default: builds this checkout)
 *   --port N         the first of twelve ports (default: free ones)
 *
 * With the variable TEST_KEEP_FILES, the directories and logs of the instances are kept.
 */
import { once } from "node:events"
import { existsSync } from "node:fs"
import { resolve } from "node:path"
import { parseArgs } from "node:util"
import { freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { parseOrExit, refuse } from "../sweepArguments.ts"
import { whyNoCpuGroups } from "./CpuGroup.ts"
import { phases } from "./phases.ts"
import { Report, say } from "./Report.ts"
import { addressCount, Site } from "./Site.ts"
import { Users } from "./Users.ts"

const text = { type: "string" } as const
const options = { cpu: text, calls: text, phases: text, rows: text, tarball: text, port: text }
const { values } = parseOrExit(import.meta.path, () => parseArgs({ options }))
const cores = Number(values.cpu ?? 0.25)
const callsPerSecond = Number(values.calls ?? 2)
const rows = Number(values.rows ?? 50_000)
const chosen = values.phases?.split(",") ?? Object.keys(phases)
const tarball = values.tarball === undefined ? undefined : resolve(values.tarball)
if (!(Number.isFinite(cores) && cores >= 0.01)) refuse(`--cpu must be at least 0.01, got ${values.cpu}`)
for (const flag of ["calls", "rows", "port"] as const) {
  if (!/^[1-9]\d*$/.test(values[flag] ?? "1")) refuse(`--${flag} must be a positive integer, got ${values[flag]}`)
}
for (const name of chosen) if (!Object.hasOwn(phases, name)) refuse(`there is no phase "${name}"`)
if (chosen.lastIndexOf("grow") > 0) refuse("grow can only be the first phase")
if (tarball !== undefined && !existsSync(tarball)) refuse(`${tarball} does not exist`)
const obstacle = whyNoCpuGroups()
if (obstacle !== undefined) refuse(`The drill cannot limit CPU time: ${obstacle}`)

const problems: Array<string> = []

const play = async (site: Site): Promise<void> => {
  const users = new Users(site, rows, callsPerSecond)
  for (const name of chosen[0] === "grow" ? chosen : ["grow", ...chosen]) {
    const phase = phases[name]!
    const limit = chosen.includes(name) ? cores : undefined
    const report = new Report(`${name} with ${limit ?? "all"} cores`)
    site.report = report
    site.limit(limit)
    await users.during(() => phase.play(site).then(() => site.awaitReplicas()))
    site.report = new Report("the final check")
    report.print()
    problems.push(...report.faults)
    const failed = report.calls.filter(({ hasFailed }) => hasFailed).length
    if (failed > 0 && !phase.allowsFailedCalls) problems.push(`${failed} calls have failed in the phase ${name}`)
  }
  site.limit(undefined)
  await users.checkData()
}

{
  await using workplace = makeWorkplace()
  say(`installing the application in ${workplace.directory}`)
  const addresses =
    values.port === undefined
      ? freeAddresses(addressCount)
      : Array.from({ length: addressCount }, (_, at) => `127.0.0.1:${Number(values.port) + at}`)
  const site = new Site({ folder: workplace.directory, tarball, rows, addresses })
  const interruptions = ["SIGINT", "SIGTERM"].map(async (signal) => {
    await once(process, signal)
    throw new Error(`interrupted by ${signal}`)
  })
  try {
    await Promise.race([play(site), ...interruptions])
  } catch (error) {
    site.report.print()
    problems.push((error as Error).message)
  }
  problems.push(...site.report.faults)
  await site.close()
}
console.log(problems.length === 0 ? "The drill has passed." : `The drill has failed:\n${problems.join("\n")}`)
process.exit(problems.length === 0 ? 0 : 1)
