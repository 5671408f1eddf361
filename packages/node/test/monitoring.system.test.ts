/**
 * The Grafana board and the alert rules of `deploy/monitoring` name metrics and labels. A running cluster must serve
 * all of them, and the operator's guide must say what to do about each alert.
 */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { awaitReplicated } from "../src/testing/observe.ts"
import { startCluster, type TestCluster } from "../src/testing/TestCluster.ts"
import { bytes, makeRawCalls } from "./support/rawCalls.ts"

const root = `${import.meta.dir}/../../..`
const alerts = readFileSync(`${root}/deploy/monitoring/alerts.yml`, "utf8")
const board = readFileSync(`${root}/deploy/monitoring/grafana.json`, "utf8")

const startTimeoutMs = 120_000
/** Prometheus adds these itself. */
const labelsOfPrometheus = ["instance", "job"]

let cluster: TestCluster
/** The values of each label of each served metric. */
const served = new Map<string, Map<string, Set<string>>>()

beforeAll(async () => {
  cluster = await startCluster({ stores: 3, engine: "sqlite" })
  await awaitReplicated(cluster.stores)
  await using calls = makeRawCalls(cluster)
  const context = await calls.contextOf(bytes("k"))
  const leader = cluster.stores.find(({ storeId }) => storeId === context.peer?.storeId) ?? cluster.stores[0]!
  await calls.put(leader, context, "k", "v")
  const restorable = [{ from_ms: 1, until_ms: 2 }]
  const backup = {
    to: "archive",
    source: "follow",
    writer: "test",
    state: "following",
    lag_ms: 0,
    restorable,
    reported_ms: 0
  }
  await fetch(`http://${cluster.scheduler.address}/backups`, { method: "PUT", body: JSON.stringify(backup) })
  for (const address of [leader.statusAddress, cluster.scheduler.address]) {
    const text = await (await fetch(`http://${address}/metrics`)).text()
    for (const [, name = "", labels = ""] of text.matchAll(/^([a-z_]+)(?:\{(.*)\})? \S+$/gm)) {
      const known = served.get(name) ?? new Map<string, Set<string>>()
      served.set(name, known)
      for (const [, label = "", value = ""] of labels.matchAll(/(\w+)="([^"]*)"/g)) {
        known.set(label, (known.get(label) ?? new Set()).add(value))
      }
    }
  }
}, startTimeoutMs)

afterAll(() => cluster[Symbol.asyncDispose]())

/** What is wrong with a query: metrics, labels and values of labels that no process serves. */
const unknownIn = (query: string): ReadonlyArray<string> => {
  const found: Array<string> = []
  const known = new Set(labelsOfPrometheus)
  const grouping = [...query.matchAll(/\b(?:by|ignoring) ?\(([^)]*)\)/g)].flatMap(([, list = ""]) => list.split(/, ?/))
  const selectors = query.replace(/\b(?:by|ignoring) ?\([^)]*\)/g, "").replace(/\[[^\]]*\]/g, "")
  for (const [, name = "", matchers = ""] of selectors.matchAll(/\b([a-z]\w+)\b(?! *\()(?:\{([^}]*)\})?/g)) {
    if (name === "or" || name === "up") continue
    const labels = served.get(name)
    if (labels === undefined) found.push(name)
    for (const label of labels?.keys() ?? []) known.add(label)
    for (const [, label = "", , values = ""] of matchers.matchAll(/(\w+)(=~|!~|!=|=)"([^"]*)"/g)) {
      for (const value of values.split("|")) {
        if (labels !== undefined && labels.get(label)?.has(value) !== true) found.push(`${name}{${label}="${value}"}`)
      }
    }
  }
  return [...found, ...grouping.filter((label) => !known.has(label))]
}

test("a running cluster serves all metrics and labels of the alerts", () => {
  const queries = [...alerts.matchAll(/^ +expr: (.+)$/gm)].map(([, query = ""]) => query)
  expect(queries.length).toBeGreaterThan(10)
  expect(queries.flatMap(unknownIn)).toEqual([])
})

test("a running cluster serves all metrics and labels of the board", () => {
  const targets = [...board.matchAll(/"expr": (".*"),\n +"legendFormat": "(.*)"/g)]
  expect(targets.length).toBeGreaterThan(20)
  expect(targets.flatMap(([, query = '""']) => unknownIn(JSON.parse(query)))).toEqual([])
  // A legend can only show labels by which its query groups.
  for (const [, query = "", legend = ""] of targets) {
    for (const [, label = ""] of legend.matchAll(/\{\{(\w+)\}\}/g))
      expect(query).toMatch(new RegExp(`by \\([^)]*${label}`))
  }
})

test("the cleanup figures of the stores reach their metrics and the cluster's status", async () => {
  const gauges = ["gc_pending_keys", "gc_pending_regions", "expiry_pending_regions", "engine_reclaimable_bytes"]
  expect(gauges.filter((name) => !served.has(`reefkv_${name}`))).toEqual([])
  const read = async () => (await (await fetch(`http://${cluster.scheduler.address}/status`)).json()).cleanup
  let cleanup = await read()
  // The first heartbeats of a store have no report.
  for (; cleanup === undefined; cleanup = await read()) await Bun.sleep(100)
  expect(cleanup.file_bytes).toBeGreaterThan(cleanup.reclaimable_bytes)
}, 60_000)

test("the check finds a metric, a label and a value that are not served", () => {
  const query = 'sum by (colour) (rate(tikv_nothing[5m])) + pd_regions_status{type="purple"}'
  expect(unknownIn(query)).toEqual(["tikv_nothing", 'pd_regions_status{type="purple"}', "colour"])
})

test("the operator's guide has every alert", () => {
  const guide = readFileSync(`${root}/docs/guide/monitoring.md`, "utf8")
  const names = [...alerts.matchAll(/- alert: (\w+)/g)].map(([, name = ""]) => name)
  expect(names.filter((name) => !guide.includes(`| \`${name}\` |`))).toEqual([])
})
