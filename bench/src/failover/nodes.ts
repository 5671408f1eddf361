/** Three processes of `reefkv node`, and the TypeScript client. A write is a transaction. */
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import { freePort } from "@reefkv/node/testing"
import { settleTimeoutMs } from "../cluster/control.ts"
import { type Engine, ownRoot } from "../cluster/reefkv.ts"
import { spawnChild, until } from "../process/child.ts"
import { threeOnLoopback } from "../process/Machine.ts"
import type { Trio } from "./Trio.ts"

/** The parts of PD's answers that are read here. */
interface Answers {
  readonly "config/schedule": Readonly<Record<string, unknown>>
  readonly health: ReadonlyArray<{ readonly health: boolean }>
  readonly leader: { readonly name: string }
  readonly stores: {
    readonly stores: ReadonlyArray<{ readonly store: { id: number; address: string; state_name: string } }>
  }
  readonly regions: {
    readonly regions: ReadonlyArray<{
      readonly id: number
      readonly start_key: string
      readonly end_key: string
      readonly leader?: { readonly store_id?: number }
      readonly peers: ReadonlyArray<{ readonly role?: number }>
      readonly pending_peers?: ReadonlyArray<unknown>
    }>
  }
}

export interface Nodes extends Trio {
  readonly schedulerAddress: string
  /** The addresses of all schedulers. */
  readonly peers: ReadonlyArray<string>
  client(): Promise<Kv>
  /** PD's HTTP API. */
  read<Path extends keyof Answers>(path: Path): Promise<Answers[Path]>
  post(path: string, body: unknown): Promise<Response>
}

export const commandSources = join(ownRoot, "packages/reefkv/src/cli/reefkv.ts")
/** `chooseVictim` sets these. Otherwise the victim may not lead any more when it gets its signal. */
export const balancingOff = { "leader-schedule-limit": 0, "hot-region-schedule-limit": 0 }

/** `main`: the module of the command `reefkv`. */
export const startNodes = (main: string, engine: Engine, directory: string, machines = threeOnLoopback): Nodes => {
  const nodes = machines.map(({ host }) => ({ address: `${host}:${freePort()}`, storePort: freePort() }))
  const peers = nodes.map(({ address }) => address)
  const spawn = (i: number) =>
    spawnChild(`node ${i + 1}`, [
      ...[...machines[i]!.before, process.execPath, main, "node"],
      ...["--data", join(directory, `node-${i + 1}`), "--host", peers[i]!, "--peers", peers.join()],
      ...["--node.store-port", String(nodes[i]!.storePort)],
      // Other machines are network namespaces. On loopback, `main` may be of a release that lacks the flag.
      ...(machines === threeOnLoopback ? [] : ["--insecure"]),
      ...["--storage.engine", engine, "--storage.api-version", "v2"]
    ])
  const children = peers.map((_, i) => spawn(i))
  let connecting: Promise<Kv> | undefined
  const client = () => {
    connecting ??= Promise.race(children.map((child) => child.line(/listening on/))).then(() =>
      connect(peers, { apiVersion: "V2" })
    )
    return connecting
  }
  const call = (path: string, init?: RequestInit) =>
    fetch(`http://${peers[0]}/pd/api/v1/${path}`, { ...init, proxy: false })
  const read = async <Path extends keyof Answers>(path: Path): Promise<Answers[Path]> => {
    const response = await call(path)
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
    return (await response.json()) as Answers[Path]
  }

  const post = (path: string, body: unknown) => call(path, { method: "POST", body: JSON.stringify(body) })
  const keepLeaders = async (): Promise<true | undefined> => (await post("config", balancingOff)).ok || undefined

  const tryVictim = async (leadsAll: boolean): Promise<number | undefined> => {
    const [health, leader, { stores }, { regions }] = await Promise.all([
      read("health"),
      read("leader"),
      read("stores"),
      read("regions")
    ])
    const isWhole =
      health.filter((one) => one.health).length === 3 &&
      stores.filter(({ store }) => store.state_name === "Up").length === 3 &&
      regions.every((one) => one.peers.filter(({ role }) => !role).length === 3 && !one.pending_peers?.length)
    if (!isWhole) return undefined
    const victim = (peers.indexOf(leader.name) + (leadsAll ? 0 : 1)) % 3
    const storeId = stores.find(
      ({ store }) => store.address === `${machines[victim]!.host}:${nodes[victim]!.storePort}`
    )?.store.id
    const elsewhere = regions.filter((region) => region.leader?.store_id !== storeId)
    for (const { id } of elsewhere) {
      // It is refused while the region has another operator. The next look asks again.
      await post("operators", { name: "transfer-leader", region_id: id, to_store_id: storeId })
    }
    return elsewhere.length === 0 ? victim : undefined
  }

  return {
    name: "ReefKV",
    schedulerAddress: peers[0]!,
    peers,
    read,
    post,
    children,
    spawn,
    client,
    write: async (key) => (await client()).transaction((tx) => tx.put(key, key)),
    chooseVictim: async (leadsAll) => {
      await Promise.all(children.map((child) => untilServing(child)))
      await until("no balancing of leaders", settleTimeoutMs, keepLeaders)
      return until("three whole nodes", settleTimeoutMs, () => tryVictim(leadsAll))
    },
    closeClient: async () => (await connecting)?.close()
  }
}

const serving = new WeakSet<object>()

/** A child keeps only its last lines. */
const untilServing = async (child: Trio["children"][number]): Promise<void> => {
  if (!serving.has(child)) await child.line(/listening on/)
  serving.add(child)
}
