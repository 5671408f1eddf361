/** `bun run conformance tikv [PART...]`: runs each part in a process of its own, which starts the clusters that it needs. */
import { join } from "node:path"
import { inheritOrBuildTestExecutable } from "../../../scripts/testExecutable.ts"
import { serverNames, whyNoTikv } from "./TikvCluster.ts"

/** The file in parts/, and its arguments. */
export const tikvParts: Readonly<Record<string, readonly [string, ...Array<string>]>> = {
  v1: ["features", "V1"],
  v2: ["features", "V2"],
  crowds: ["crowds"],
  keyspaces: ["keyspaces"],
  gc: ["gc"],
  ctl: ["ctl"],
  "move-v1": ["move", "V1"],
  "move-v2": ["move", "V2"],
  tls: ["tls"],
  scheduler: ["scheduler"],
  mixed: ["mixed"],
  faults: ["faults"]
}

export const whyNotRunnable = (names: ReadonlyArray<string>): string | undefined => {
  const unknown = names.find((name) => !Object.hasOwn(tikvParts, name))
  return unknown === undefined ? whyNoTikv() : `unknown part "${unknown}"; known: ${Object.keys(tikvParts).join(", ")}`
}

/** Without names it runs all parts. The result counts parts. */
export const runTikv = async (names: ReadonlyArray<string>) => {
  for (const server of serverNames) {
    const { stdout } = Bun.spawnSync([server, "--version"])
    console.log(`${server}: ${/Release Version:\s*(\S+)/.exec(stdout.toString())?.[1] ?? "unknown version"}`)
  }
  const env = { ...process.env, ...(await inheritOrBuildTestExecutable()) }
  const counts = { passed: 0, failed: 0 }
  for (const [name, [file, ...args]] of Object.entries(tikvParts)) {
    if (names.length > 0 && !names.includes(name)) continue
    console.log(`\n== ${name}`)
    const startedMs = performance.now()
    const main = join(import.meta.dir, "parts", `${file}.ts`)
    const child = Bun.spawn([process.execPath, main, ...args], { env, stdout: "inherit", stderr: "inherit" })
    const stop = () => child.kill()
    process.on("exit", stop)
    const outcome = (await child.exited) === 0 ? "passed" : "failed"
    process.off("exit", stop)
    counts[outcome]++
    console.log(`${name} ${outcome} in ${Math.round((performance.now() - startedMs) / 1_000)} s`)
  }
  return counts
}
