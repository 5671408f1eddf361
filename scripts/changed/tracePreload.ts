/**
 * A preload for `bun test`, which loads the sources with probes and writes down what each test file uses. A process
 * loads a module only once for all its test files, so what happens while a module loads is written down for that module
 * too.
 */
import { afterAll } from "bun:test"
import * as fs from "node:fs"
import { join, relative } from "node:path"
import { plugin } from "bun"
import type { Trace, TracePlan } from "./traces.ts"
import { watchAccess } from "./watchAccess.ts"

// Taken before they are watched, and before a test can replace them.
const { appendFileSync, readFileSync } = fs
const cpuUsage = process.cpuUsage.bind(process)

const folder = process.env["TEST_TRACES"] ?? ""
const { count, root, sources }: TracePlan = JSON.parse(readFileSync(join(folder, "plan.json"), "utf8"))
const probes = new Uint8Array(count)

interface Usage {
  readonly hits: Set<number>
  readonly reads: Set<string>
  readonly threads: Set<string>
  readonly modules: Set<string>
}

/** The current test file, and the modules that are loading. */
const open = new Map<string, Usage>()
let test: { readonly file: string; readonly startMs: number } | undefined

const cpuMs = (): number => (cpuUsage().user + cpuUsage().system) / 1_000

const note = (kind: "reads" | "threads" | "modules", path: string): void => {
  for (const usage of open.values()) usage[kind].add(path)
}

const collectHits = (): void => {
  for (let at = probes.indexOf(1); at >= 0; at = probes.indexOf(1, at + 1)) {
    for (const { hits } of open.values()) hits.add(at)
    probes[at] = 0
  }
}

const begin = (file: string): void => {
  collectHits()
  note("modules", file)
  open.set(file, { hits: new Set(), reads: new Set(), threads: new Set(), modules: new Set() })
}

const end = (file: string, spentMs = 0): void => {
  collectHits()
  const usage = open.get(file)
  if (usage === undefined) return
  open.delete(file)
  const { hits, modules, reads, threads } = usage
  if (spentMs === 0 && hits.size + reads.size + threads.size === 0) return
  const lists = { hits: [...hits], reads: [...reads], threads: [...threads], modules: [...modules] }
  const trace: Trace = { file, cpuMs: spentMs, ...lists }
  appendFileSync(join(folder, `${process.pid}.jsonl`), `${JSON.stringify(trace)}\n`)
}

const endTest = (): void => {
  if (test !== undefined) end(test.file, Math.max(1, Math.round(cpuMs() - test.startMs)))
  test = undefined
}

Object.defineProperties(globalThis, { __probes: { value: probes }, __loading: { value: { begin, end } } })
watchAccess(root, { read: (path) => note("reads", path), startThread: (file) => note("threads", file) })

const load = (path: string): string => {
  const file = relative(root, path).replaceAll("\\", "/")
  const text = (sources[file] ?? readFileSync(path, "utf8")).replace(/^#!.*/, "")
  if (!/\.test\.tsx?$/.test(file)) {
    const name = JSON.stringify(file)
    return `__loading.begin(${name});${text}\n;__loading.end(${name})`
  }
  // In a run with one process, Bun calls the hook below only after the last file.
  endTest()
  open.clear()
  begin(file)
  test = { file, startMs: cpuMs() }
  return text
}

plugin({
  name: "probes",
  setup: (build) => {
    const filter = new RegExp(`^${RegExp.escape(root)}[/\\\\](?!.*node_modules).*\\.tsx?(\\?.*)?$`)
    build.onLoad({ filter }, ({ path }) => {
      const plain = path.replace(/\?.*/, "")
      return { contents: load(plain), loader: plain.endsWith("x") ? "tsx" : "ts" }
    })
  }
})

afterAll(endTest)
