/** Prepares a run with probes, and turns its traces into the facts on which each test file depends. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Checkout } from "./Checkout.ts"
import { blockFact, callFact, type Fact, fileFact, fixturesFact, loadFact, setupFact } from "./facts.ts"
import { firstProbe } from "./instrument.ts"

export interface TracePlan {
  readonly root: string
  readonly count: number
  readonly sources: Readonly<Record<string, string>>
}

/** What a test file used, or a module while it was loading. */
export interface Trace {
  readonly file: string
  /** Zero for a module. */
  readonly cpuMs: number
  readonly hits: ReadonlyArray<number>
  readonly reads: ReadonlyArray<string>
  readonly threads: ReadonlyArray<string>
  readonly modules: ReadonlyArray<string>
}

export interface Probe {
  readonly file: string
  readonly fact: Fact
}

/** Writes the plan for tracePreload.ts, and returns the probes in the order of their numbers. */
export const writePlan = (checkout: Checkout, folder: string): ReadonlyArray<Probe> => {
  const probes: Array<Probe> = []
  const sources: Record<string, string> = {}
  for (const file of checkout.files) {
    const instrumented = checkout.instrumented(file)
    if (instrumented === undefined) continue
    sources[file] = instrumented.text.replaceAll(firstProbe, String(probes.length))
    for (const block of instrumented.blocks) probes.push({ file, fact: blockFact(file, block) })
  }
  const plan: TracePlan = { root: checkout.root, count: probes.length, sources }
  writeFileSync(join(folder, "plan.json"), JSON.stringify(plan))
  return probes
}

/**
 * By file. A module has a trace from each process that loaded it. A killed process can leave an incomplete last line.
 */
export const readTraces = (folder: string): ReadonlyMap<string, ReadonlyArray<Trace>> =>
  Map.groupBy(
    readdirSync(folder)
      .filter((name) => name.endsWith(".jsonl"))
      .flatMap((name) => readFileSync(join(folder, name), "utf8").split("\n").slice(0, -1))
      .map((line): Trace => JSON.parse(line)),
    ({ file }) => file
  )

/** Returns a function that gives the facts of a test file. */
export const factsFrom = (
  checkout: Checkout,
  probes: ReadonlyArray<Probe>,
  traces: ReadonlyMap<string, ReadonlyArray<Trace>>
): ((test: string) => ReadonlySet<Fact>) => {
  const setup = setupFact(checkout)
  const [loads, calls, fixtures] = [loadFact, callFact, fixturesFact].map((factOf) => {
    const known = new Map<string, Fact>()
    return (path: string): Fact => known.getOrInsertComputed(path, () => factOf(checkout, path))
  }) as [(file: string) => Fact, (file: string) => Fact, (folder: string) => Fact]
  return (test) => {
    const facts = new Set([setup, fixtures(/^(.*?\/)test\//.exec(test)?.[1] ?? "")])
    const modules = new Set([test])
    // The loop also visits the modules that it adds.
    for (const module of modules) {
      facts.add(loads(module))
      for (const next of checkout.importsOf(module)) modules.add(next)
      // A new export changes the top-level code. The product's own namespaces would select most tests.
      if (module.includes("/test/"))
        for (const file of checkout.namespacesOf(module)) if (checkout.instrumented(file)) facts.add(calls(file))
      for (const trace of traces.get(module) ?? []) {
        for (const next of trace.modules) modules.add(next)
        for (const path of trace.reads) facts.add(fileFact(checkout, path))
        for (const file of checkout.withImports(trace.threads)) facts.add(fileFact(checkout, file))
        for (const hit of trace.hits) {
          const { fact, file } = probes[hit] as Probe
          facts.add(fact).add(calls(file))
          modules.add(file)
        }
      }
    }
    return facts
  }
}
