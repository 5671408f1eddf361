/**
 * `bun tests/product/salvage/main.ts [FLAGS]` runs the damage trials, and exits with 1 if one violates the invariant of
 * verdict.ts. The defaults of the flags are below.
 *
 *   --seed        Chooses the sample's writes and the damage. A seed repeats the embedded trials; the files of the three
 *                 nodes vary between runs.
 *   --rows        The size of the sample.
 *   --lost        The most trials in which one changed page of a SQLite file gets its old content back. The default
 *                 tries every such page.
 *   --misplaced   The most trials in which one page gets the content of another.
 *   --trials      Trials with random damage, such as a flipped bit or a truncated file.
 *   --node-pages  Lost writes on three nodes. Half as many pages are misplaced there.
 *   --wait-ms     How long a trial waits for a report that is due. An unreadable page needs six checks, up to 8 s apart.
 *   --port        The first of the three nodes' ports. Without it, free ports are used.
 *   --only        Runs only the trials whose title contains this text, such as "page 12 of store/data.db".
 */

import { join } from "node:path"
import { parseArgs } from "node:util"
import { freeAddresses } from "@reefkv/node/testing"
import { inPart } from "../../../scripts/hunt/part.ts"
import { tryAlone } from "./alone.ts"
import { damageAtRandom, lostWrites, misplacedPages, someOf } from "./damages.ts"
import { scratch } from "./support.ts"
import { makeClusterSample, tryOnThreeNodes } from "./threeNodes.ts"
import { makeSamples } from "./trials.ts"
import { judgeControl, outcomes, type Verdict } from "./verdict.ts"

const option = (fallback: number) => ({ type: "string", default: String(fallback) }) as const
const { values } = parseArgs({
  options: {
    seed: option(1),
    rows: option(300),
    lost: option(1_000),
    misplaced: option(1_000),
    trials: option(200),
    "node-pages": option(8),
    "wait-ms": option(60_000),
    port: option(0),
    only: { type: "string", default: "" }
  }
})
const numberOf = (name: Exclude<keyof typeof values, "only">): number => {
  if (!/^\d{1,9}$/.test(values[name])) throw new Error(`--${name} must be a whole number, got ${values[name]}`)
  return Number(values[name])
}
const [seed, count, port] = [numberOf("seed"), numberOf("rows"), numberOf("port")]
const waits = { reportMs: numberOf("wait-ms"), quietMs: 500 }
const controlWaits = { ...waits, quietMs: Math.min(waits.reportMs, 5_000) }
/** Trials of an embedded database spend much of their time waiting. */
const trialsAtOnce = 3

interface Trial {
  readonly title: string
  readonly run: () => Promise<Verdict>
}

const table: Array<string> = []
let failures = 0

const runAll = async (group: string, trials: ReadonlyArray<Trial>, atOnce: number): Promise<void> => {
  const left = inPart(trials).filter(({ title }) => title.includes(values.only))
  if (left.length === 0) return
  const counts = { trials: left.length, error: 0, correct: 0, reported: 0, silent: 0, failed: 0 }
  const work = async () => {
    for (let trial = left.shift(); trial !== undefined; trial = left.shift()) {
      const failed = (error: unknown) => ({ outcome: undefined, faults: [String(error)], message: undefined })
      const { faults, message, outcome } = await trial.run().catch(failed)
      if (outcome !== undefined) counts[outcome]++
      counts.failed += Math.sign(faults.length)
      const failure = faults.length > 0 ? `; FAILED: ${faults.join("; ")}` : ""
      console.log(`${group}, ${trial.title}: ${outcome ?? "no result"}${failure}`)
      if (message !== undefined) console.log(`  ${message}`)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, work))
  failures += counts.failed
  table.push(`| ${group} | ${Object.values(counts).join(" | ")} |`)
}

using files = scratch()
const pageDamages = (directory: string, earlier: string, lost: number, misplaced: number) =>
  [
    ["lost write", someOf(lostWrites(directory, earlier), lost, seed)],
    ["misplaced page", someOf(misplacedPages(directory, seed), misplaced, seed)]
  ] as const
const [lost, misplaced, nodePages] = [numberOf("lost"), numberOf("misplaced"), numberOf("node-pages")]

if (lost + misplaced + numberOf("trials") > 0) {
  const samples = await makeSamples(files.root, count, "sqlite", seed)
  const controls = (["closed", "killed"] as const).map((state) => ({
    title: state,
    run: async () => judgeControl(await tryAlone(samples[state], { apply() {} }, controlWaits))
  }))
  await runAll("alone, no damage", controls, trialsAtOnce)
  for (const [kind, damages] of pageDamages(samples.closed.directory, samples.earlier, lost, misplaced)) {
    const trials = damages.map((damage) => ({
      title: damage.title,
      run: () => tryAlone(samples.closed, damage, waits)
    }))
    await runAll(`alone, ${kind}`, trials, trialsAtOnce)
  }
  const atRandom = Array.from({ length: numberOf("trials") }, (_, i) => {
    const state = i % 2 === 0 ? "closed" : "killed"
    const trial = {
      title: `trial ${i} (${state})`,
      run: () => tryAlone(samples[state], { apply }, waits)
    }
    const apply = (directory: string) => {
      trial.title += `, ${damageAtRandom(directory, seed + i)}`
    }
    return trial
  })
  await runAll("alone, random damage", atRandom, trialsAtOnce)
}

if (nodePages > 0) {
  const hosts = port === 0 ? freeAddresses(3) : [0, 1, 2].map((node) => `127.0.0.1:${port + node}`)
  const sample = await makeClusterSample(join(files.root, "nodes"), hosts, { count, seed })
  const control = async () => judgeControl(await tryOnThreeNodes(sample, undefined, controlWaits))
  await runAll("three nodes, no damage", [{ title: "closed", run: control }], 1)
  for (const [kind, damages] of pageDamages(sample.directory, sample.earlier, nodePages, Math.ceil(nodePages / 2))) {
    const trials = damages.map((damage) => ({ title: damage.title, run: () => tryOnThreeNodes(sample, damage, waits) }))
    await runAll(`three nodes, ${kind}`, trials, 1)
  }
}

if (table.length === 0) throw new Error("the flags leave no trial")
const head = [`seed ${seed}`, "trials", ...outcomes, "failed"]
console.log(["", `| ${head.join(" | ")} |`, `|${" --- |".repeat(head.length)}`, ...table].join("\n"))
process.exitCode = Math.sign(failures)
