/**
 * Damage trials on a cluster of three processes. The files of the first node are damaged while all are stopped. After the start, that
 * node leads every region and is read. Then it sends a snapshot of each region to the third node, which is read too.
 */
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, flagArgs, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import type { PdRegion } from "../../../packages/ctl/src/pdFormats.ts"
import type { Waits } from "./alone.ts"
import type { PageDamage } from "./damages.ts"
import { connect, inCheckout } from "./product.ts"
import { hasOtherRows, judge, type Verdict } from "./verdict.ts"
import { checkReads, modelOf, rounds, type Workload, writeRound } from "./workload.ts"

const { jsonAt, runAt }: typeof import("../../../packages/ctl/test/support/runCtl.ts") = await import(
  inCheckout("ctl/test/support/runCtl.ts")
)

const stepMsMax = 120_000
const timeoutMs = 30_000
const reportOfDamage = /corrupt|damage/i
/** A replica is replaced after two heartbeats. */
const flags = { "raftstore.region-heartbeat-interval": "500ms", "raftstore.store-heartbeat-interval": "500ms" }

/** `hosts` are three addresses, which the nodes keep in all trials. */
const startNodes = (root: string, hosts: ReadonlyArray<string>) => {
  const start = (node: number): RealProcess => {
    const args = ["node", "--data", join(root, String(node)), "--host", hosts[node]!, "--peers", hosts.join()]
    const main = inCheckout("reefkv/src/cli/reefkv.ts")
    return spawnProcess({ name: `node ${node}`, main, args: [...args, ...flagArgs(flags)] })
  }
  const nodes = hosts.map((_, node) => start(node))
  const pd = hosts.join()
  const regions = () => jsonAt<ReadonlyArray<PdRegion>>(pd, "regions")
  const ctl = (...args: ReadonlyArray<string | number>) => runAt(pd, ...args.map(String))
  const until = (what: string, look: () => Promise<boolean>) =>
    awaitCondition(what, async () => (await look()) || undefined, stepMsMax)
  const isWhole = ({ down_peers = [], peers, pending_peers = [] }: PdRegion) =>
    peers.filter(({ is_learner }) => is_learner !== true).length === 3 && down_peers.length + pending_peers.length === 0
  return {
    nodes,
    pd,
    regions,
    ctl,
    until,
    isWhole,
    storeOf: async (node: number) => Number((await nodes[node]!.waitForLine(/store (\d+) of cluster/, stepMsMax))[1]),
    leadOn: (store: number) =>
      until(`store ${store} leads all regions`, async () => {
        const others = (await regions()).filter(({ leader }) => leader?.store_id !== store)
        for (const { id } of others) await ctl("transfer-leader", id, store)
        return others.length === 0
      }),
    stop: () => Promise.all(nodes.map((node) => node.stop())),
    [Symbol.asyncDispose]: async () => void (await Promise.all(nodes.map((node) => node.kill())))
  }
}

export interface ClusterSample {
  readonly root: string
  readonly hosts: ReadonlyArray<string>
  readonly workload: Workload
  /** The directory of the first node, and the same before the last round. */
  readonly directory: string
  readonly earlier: string
  /** The ids of that node's store and replicas. */
  readonly store: number
  readonly peers: ReadonlyArray<number>
}

export const makeClusterSample = async (
  root: string,
  hosts: ReadonlyArray<string>,
  workload: Workload
): Promise<ClusterSample> => {
  const [directory, earlier] = [join(root, "sample/0"), join(root, "earlier")]
  const write = async (some: ReadonlyArray<number>) => {
    await using cluster = startNodes(join(root, "sample"), hosts)
    const store = await cluster.storeOf(0)
    await cluster.until("all replicas", async () => (await cluster.regions()).every(cluster.isWhole))
    {
      await using db = await connect(cluster.pd, { onEvent() {}, timeoutMs })
      for (const round of some) await writeRound(db, workload, round)
      // A leader that answers a read has applied all writes.
      await cluster.leadOn(store)
      await checkReads(db, modelOf(workload))
    }
    const peers = (await cluster.regions()).flatMap(({ peers }) => peers.filter(({ store_id }) => store_id === store))
    await cluster.stop()
    return { store, peers: peers.map(({ id }) => id) }
  }
  await write(rounds.slice(0, -1))
  cpSync(directory, earlier, { recursive: true })
  return { root, hosts, workload, directory, earlier, ...(await write(rounds.slice(-1))) }
}

/** Without `damage` it is the control. */
export const tryOnThreeNodes = async (
  sample: ClusterSample,
  damage: PageDamage | undefined,
  { quietMs, reportMs }: Waits
): Promise<Verdict> => {
  const root = join(sample.root, "trial")
  rmSync(root, { recursive: true, force: true })
  cpSync(join(sample.root, "sample"), root, { recursive: true })
  damage?.apply(join(root, "0"))
  const changesRows = damage !== undefined && hasOtherRows(damage.file, sample.directory, join(root, "0"))

  await using cluster = startNodes(root, sample.hosts)
  const first = cluster.nodes[0]!
  const third = await cluster.storeOf(2)
  await using db = await connect(cluster.pd, { onEvent() {}, timeoutMs })
  const hasReport = () => first.lines.some(({ text }) => reportOfDamage.test(text))
  const hasStarted = () => first.lines.some(({ text }) => text.includes("node of cluster"))
  await cluster.until("the first node starts or ends", async () => hasStarted() || !first.isRunning())
  const end = performance.now() + (changesRows ? reportMs : quietMs)
  while (first.isRunning() && !hasReport() && performance.now() < end) await Bun.sleep(50)
  const isReported = hasReport()

  const spread: Array<string> = []
  /** Resolves to false if the first node ends before `step` does. */
  const whileRunning = async (step: () => Promise<boolean>, what: string) => {
    await cluster.until(what, async () => !first.isRunning() || (await step()))
    return first.isRunning()
  }
  const peersOn = (store: number, regions: ReadonlyArray<PdRegion>) =>
    regions.flatMap(({ peers }) => peers.filter(({ store_id }) => store_id === store).map(({ id }) => id))
  const isReplaced = async (store: number, old: ReadonlyArray<number>) => {
    const regions = await cluster.regions()
    return regions.every(cluster.isWhole) && old.some((id) => !peersOn(store, regions).includes(id))
  }
  const leadsAll = async () => {
    const others = (await cluster.regions()).filter(({ leader }) => leader?.store_id !== sample.store)
    for (const { id } of others) await cluster.ctl("transfer-leader", id, sample.store)
    return others.length === 0
  }
  const model = modelOf(sample.workload)
  if (isReported) await whileRunning(() => isReplaced(sample.store, sample.peers), "the damaged replica is replaced")
  await whileRunning(leadsAll, "the first node leads all regions")
  const reads = await checkReads(db, model)
  if (reads.wrong > 0 && (isReported || !first.isRunning())) spread.push("reads were wrong after the report")

  for (const region of first.isRunning() ? await cluster.regions() : []) {
    const old = peersOn(third, [region])
    await whileRunning(async () => {
      if (peersOn(third, await cluster.regions()).includes(old[0]!)) await cluster.ctl("remove-peer", region.id, third)
      return isReplaced(third, old)
    }, "the third node has a new replica")
  }
  if (first.isRunning()) {
    await cluster.leadOn(third)
    if ((await checkReads(db, model)).wrong > 0) spread.push("a snapshot has wrong rows")
  }
  const failed = reads.failed + Number(hasReport() && !isReported) + Number(!first.isRunning())
  const isRefused = isReported && !first.isRunning()
  const said = first.isRunning() ? first.lines.find(({ text }) => reportOfDamage.test(text)) : first.lines.at(-1)
  return { ...judge({ changesRows, isRefused, isReported, reads: { ...reads, failed }, spread }), message: said?.text }
}
