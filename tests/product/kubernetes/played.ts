/** Runs play.ts in namespaces of its own. They have no way to another network, and the machine's files and links stay as they are. */

import { expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import type { ManifestName } from "./manifests.ts"

export type Step = "deploy" | "scale to 5" | "scale to 3" | "replace volumes" | "stop all and start"

export interface Play {
  readonly manifest: ManifestName
  /** After the start. */
  readonly steps: ReadonlyArray<Step>
  readonly dnsLagMs: number
  /** The certificate lists the pods, instead of the guide's wildcard. */
  readonly namesEachPod?: boolean
  /** Added to the manifest's variables. */
  readonly env?: Readonly<Record<string, string>>
}

export interface StepResult {
  readonly step: Step | "start"
  readonly calls: number
  readonly failures: ReadonlyArray<string>
  /** Acknowledged writes that cannot be read after the step. */
  readonly lost: number
}

const playMsMax = 1_800_000
const logLinesShown = 40

const asRoot = process.getuid?.() === 0 ? [] : ["--map-root-user"]
const inNamespaces = ["unshare", ...asRoot, "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]

const whyUnplayable = (): string | undefined => {
  const missing = ["unshare", "nsenter", "ip", "mount"].find((program) => Bun.which(program) === null)
  if (missing !== undefined) return `the program ${missing} is missing`
  const needs =
    "ip link add name pods type bridge && ip link add name one type veth peer name two && for name in hosts nsswitch.conf resolv.conf; do mount --bind /dev/null /etc/$name || exit; done"
  const { stderr, success } = Bun.spawnSync([...inNamespaces, "sh", "-c", needs])
  return success ? undefined : `namespaces are unavailable: ${stderr.toString().trim()}`
}

const logsIn = (folder: string): string =>
  readdirSync(folder)
    .filter((name) => name.endsWith(".log"))
    .map((name) => `${name}:\n${readFileSync(join(folder, name), "utf8").split("\n").slice(-logLinesShown).join("\n")}`)
    .join("\n")

const run = async (play: Play): Promise<void> => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-kubernetes-"))
  try {
    const program = [process.execPath, join(import.meta.dir, "play.ts"), folder, JSON.stringify(play)]
    const child = Bun.spawn([...inNamespaces, ...program], {
      // A proxy of the machine cannot be reached from there.
      env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name))),
      stdio: ["ignore", "inherit", "inherit"],
      timeout: scaled(playMsMax),
      killSignal: "SIGKILL"
    })
    expect(await child.exited).toBe(0)
    expect(JSON.parse(readFileSync(join(folder, "result.json"), "utf8"))).toMatchObject({
      results: ["start", ...play.steps].map((step) => ({ step, failures: [], lost: 0 })),
      problems: []
    })
  } catch (error) {
    console.log(logsIn(folder))
    throw error
  } finally {
    if (process.env["TEST_KEEP_FILES"] === undefined) rmSync(folder, { recursive: true, maxRetries: 5 })
  }
}

export const testPlay = (play: Play): void => {
  const name = `${play.manifest}.yaml fails no call and loses no write: start, ${play.steps.join(", ")}`
  const reason = whyUnplayable()
  if (reason === undefined) test(name, () => run(play), 2 * playMsMax)
  else {
    console.log(`skipped, because ${reason}: ${name}`)
    test.skip(name, () => run(play))
  }
}
