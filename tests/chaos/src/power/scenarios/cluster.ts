/** Nodes that all lose power at the same moment: at their first start, during splits, and while one applies a snapshot. */
import { ok } from "node:assert"
import { awaitCondition, storeEvents, storeRegions } from "@reefkv/node/testing"
import type { ClusterOptions, DatabaseEvent } from "reefkv"
import { ctl } from "./ctl.ts"
import type { Check, Sandbox, Scenario, Scenarios, Step } from "./Scenario.ts"
import { Shop } from "./Shop.ts"

interface Layout {
  readonly engine: string
  readonly nodes: number
  readonly settings?: ClusterOptions["settings"]
}

const ports = ["scheduler", "store", "status"] as const
const addressOf = ({ addresses }: Sandbox, node: number, port: (typeof ports)[number]): string =>
  addresses[node * ports.length + ports.indexOf(port)]!

/** A cluster would replace a damaged replica and so hide the fault. Therefore damage in a node's log is a failure too. */
const withNodes = async (
  sandbox: Sandbox,
  { engine, nodes, settings }: Layout,
  use: (first: Shop, last: Shop) => Promise<unknown>
): Promise<void> => {
  const peers = Array.from({ length: nodes }, (_, node) => addressOf(sandbox, node, "scheduler"))
  let damage: string | undefined
  const onEvent = (event: DatabaseEvent): void => {
    if (event.type === "node-stopped") damage ??= event.error.message
    if (event.type === "node-log" && /damaged|corrupt/.test(event.message)) damage ??= event.message
  }
  const start = (host: string, node: number): Promise<Shop> => {
    const portOf = (port: "store" | "status"): number => Number(addressOf(sandbox, node, port).split(":")[1])
    const own = { ...settings, "node.store-port": portOf("store"), "node.status-port": portOf("status") }
    const cluster = { host, peers, startTimeoutMs: 60_000, settings: own }
    return Shop.open({ directory: `${sandbox.root}/node${node}`, engine, cluster, onEvent, rowBytes: 2_000 })
  }
  const started = await Promise.allSettled(peers.map(start))
  const shops = started.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []))
  try {
    ok(
      shops.length === nodes,
      started.flatMap((result) => (result.status === "rejected" ? [result.reason] : [])).join("; ")
    )
    await use(shops[0]!, shops.at(-1)!)
  } finally {
    await Promise.all(shops.map(({ db }) => db.close()))
  }
  ok(damage === undefined, `wrong: ${damage}`)
}

const holds =
  (layout: Layout): Check =>
  (sandbox, acked) =>
    withNodes(sandbox, layout, async (shop) => {
      await shop.verify(acked)
      await shop.order(0)
      if (layout.nodes > 1) await ctl("--pd", addressOf(sandbox, 0, "scheduler"), "consistency-check")
    })

const serve =
  (layout: Layout, rounds: number): Step =>
  (sandbox, ack) =>
    withNodes(sandbox, layout, (shop) => shop.work(ack, rounds))

const splits = (engine: string, nodes: number): Scenario => {
  const settings = {
    "raftstore.region-max-size": "48KiB",
    "raftstore.region-split-size": "32KiB",
    "raftstore.split-check-interval": "100ms"
  }
  const layout = { engine, nodes }
  const step: Step = (sandbox, ack) =>
    withNodes(sandbox, { ...layout, settings }, async (shop) => {
      const regions = async (): Promise<number> => (await storeRegions(addressOf(sandbox, 0, "status"))).length
      const wanted = (await regions()) + 8
      while ((await regions()) < wanted) await shop.work(ack, 3, { pauseMs: 50 })
    })
  const focus = /^(write|synced) .*journal\d$/
  return { setup: serve(layout, 1), steps: [step], check: holds(layout), focus, isSerial: true, share: 0.5 / nodes }
}

/** The last node is down until the others have deleted the entries that it needs. The snapshot has many chunks. */
const snapshot = (engine: string): Scenario => {
  const settings = {
    "raftstore.log-gc-count-limit": 20,
    "raftstore.log-gc-threshold": 5,
    "raftstore.log-gc-interval": "100ms",
    "raftstore.snapshot-chunk-size": "16KiB"
  }
  const layout = { engine, nodes: 3, settings }
  const setup: Step = (sandbox, ack) =>
    withNodes(sandbox, layout, async (shop, last) => {
      await shop.work(ack, 5)
      await last.db.close()
      await shop.work(ack, 40, { pauseMs: 50 })
    })
  const step: Step = (sandbox, ack) =>
    withNodes(sandbox, layout, async (shop) => {
      const status = addressOf(sandbox, 2, "status")
      await awaitCondition("a snapshot", async () => (await storeEvents(status, "snapshotsApplied")) || undefined)
      ack("snapshot")
      await shop.work(ack, 1)
    })
  const focus = /^(write|synced) node2\/store.*journal0$/
  return { setup, steps: [step], check: holds(layout), focus, until: "snapshot", isSerial: true, share: 0.5 }
}

export const cluster = (engine: string): Scenarios => {
  const layout = { engine, nodes: 3 }
  return {
    "cluster-start": { steps: [serve(layout, 10)], check: holds(layout), isSerial: true, share: 0.25 },
    // Without other replicas, nothing can make up for a loss.
    splits: splits(engine, 1),
    "cluster-splits": splits(engine, 3),
    snapshot: snapshot(engine)
  }
}
