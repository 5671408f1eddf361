/**
 * The panels of `deploy/monitoring/grafana.json` in a real Prometheus, which scrapes a cluster that works: each query must return
 * data, in the unit that the panel shows. monitoring.system.test.ts compares the names without a Prometheus.
 */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { $ } from "bun"
import { awaitCondition } from "../src/testing/awaitCondition.ts"
import { freeAddresses } from "../src/testing/freeAddresses.ts"
import { spawnProcess } from "../src/testing/RealProcess.ts"
import { startCluster } from "../src/testing/TestCluster.ts"

const folder = join(import.meta.dir, "../../../deploy/monitoring")
const prometheus = Bun.which("prometheus")
const canInstall = process.platform === "linux" && Bun.which("micromamba") !== null
const testTimeoutMs = 240_000

const installPrometheus = async (prefix: string): Promise<string> => {
  await $`micromamba create -q -y -p ${prefix} --override-channels -c conda-forge prometheus=2.34.0`
  return join(prefix, "bin/prometheus")
}

interface Panel {
  readonly title: string
  readonly type: string
  readonly fieldConfig?: { readonly defaults: { readonly unit?: string; readonly noValue?: string } }
  readonly targets?: ReadonlyArray<{ readonly expr: string }>
}

interface Answer {
  readonly data: { readonly result: ReadonlyArray<{ readonly value: readonly [seconds: number, value: string] }> }
}

/** What the panels of a working cluster can show. */
const limits: Readonly<Record<string, readonly [least: number, most: number]>> = {
  bytes: [1_000, 2 ** 50],
  none: [0, 1_000_000],
  reqps: [0, 1_000_000],
  s: [0, 60]
}

test.skipIf(prometheus === null && !canInstall)(
  "each panel of the board shows data, and no tile outlasts the scheduler (it needs prometheus, or micromamba on Linux)",
  async () => {
    await using cluster = await startCluster({
      stores: 3,
      engine: "sqlite",
      storeFlags: { "storage.api-version": "v2" }
    })
    const { directory } = cluster.workplace
    const targets = (...addresses: ReadonlyArray<string>) => [{ targets: addresses }]
    const configuration = {
      global: { scrape_interval: "500ms", evaluation_interval: "1s" },
      rule_files: [join(folder, "alerts.yml")],
      scrape_configs: [
        { job_name: "tikv", static_configs: targets(...cluster.stores.map(({ statusAddress }) => statusAddress)) },
        { job_name: "pd", static_configs: targets(cluster.scheduler.address) }
      ]
    }
    // JSON is YAML.
    writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(configuration))
    const main = prometheus ?? (await installPrometheus(join(directory, "programs")))
    const [address] = freeAddresses(1)
    const server = spawnProcess({
      name: "prometheus",
      main,
      args: [
        `--config.file=${directory}/prometheus.yml`,
        `--storage.tsdb.path=${directory}/prometheus`,
        `--web.listen-address=${address}`
      ]
    })
    await server.waitForLine(/Server is ready to receive web requests/)
    const query = async (expression: string): Promise<ReadonlyArray<number>> => {
      const text = encodeURIComponent(expression.replaceAll("$__rate_interval", "10s"))
      const response = await fetch(`http://${address}/api/v1/query?query=${text}`)
      const { data } = (await response.json()) as Answer
      return data.result.map(({ value }) => Number(value[1]))
    }

    await using kv = await connect(cluster.scheduler.address, { apiVersion: "V2" })
    const { panels }: { panels: ReadonlyArray<Panel> } = JSON.parse(readFileSync(join(folder, "grafana.json"), "utf8"))
    const shown = panels.filter(({ targets }) => targets !== undefined)
    expect(shown.length).toBeGreaterThan(20)
    for (const { fieldConfig, targets, title } of shown) {
      const { noValue, unit = "" } = fieldConfig?.defaults ?? {}
      const [least = 0, most = 0] = limits[unit] ?? []
      for (const { expr } of targets ?? []) {
        const values = await awaitCondition(`${title} has data`, async () => {
          await Promise.all([1, 2].map((n) => kv.transaction((tx) => tx.put("shared", `${n}`))))
          const found = await query(expr)
          return found.length > 0 || noValue !== undefined ? found : undefined
        })
        // Of what has not happened there is no duration.
        const wrong = values.filter((value) => !Number.isNaN(value) && (value < least || value > most))
        expect({ title, unit, wrong }).toEqual({ title, unit, wrong: [] })
      }
    }

    const tiles = shown.filter(({ type }) => type === "stat").flatMap(({ targets = [] }) => targets)
    await cluster.scheduler.kill()
    await awaitCondition(
      "the tiles are empty",
      async () => {
        const values = await Promise.all(tiles.map(({ expr }) => query(expr)))
        return values.flat().length === 0 || undefined
      },
      90_000
    )
    await server.stop()
  },
  testTimeoutMs
)
