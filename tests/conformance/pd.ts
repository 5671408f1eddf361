/**
 * `bun run conformance pd`: a real PD as the scheduler of four stores, each a process of its own, and the TypeScript client
 * through that PD. Checks what PD makes the stores do, one line each: bootstrap, growth to three replicas, splits, balance,
 * hot regions, transfers of leaders and peers, scatter, and the replacement of a store that died.
 */
import { existsSync, openSync } from "node:fs"
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import {
  awaitCondition,
  flagArgs,
  freeAddresses,
  makeWorkplace,
  type RealProcess,
  type Workplace
} from "@reefkv/node/testing"

const keyCount = 12_000
const batchKeys = 500
const valueBytes = 100
/** Longest wait for one thing that PD does; its schedulers start about a minute after the first store. */
const stepTimeoutMs = 180_000

/** Small regions, so that a few megabytes split; a dead peer is reported soon. PD ignores writes over less than 3 s. */
const storeFlags = {
  "raftstore.region-max-size": "64KiB",
  "raftstore.region-split-size": "48KiB",
  "raftstore.region-heartbeat-interval": "4s",
  "raftstore.peer-down": "5s"
}

interface PdRegion {
  readonly id: number
  readonly peers: ReadonlyArray<{ readonly id: number; readonly store_id: number; readonly role_name: string }>
  readonly leader?: { readonly store_id: number }
  readonly approximate_size: number
  readonly approximate_keys: number
}

class Pd {
  readonly address: string
  private readonly child: Bun.Subprocess

  private constructor(address: string, child: Bun.Subprocess) {
    this.address = address
    this.child = child
  }

  static async start(binary: string, directory: string): Promise<Pd> {
    const [clients = "", peers = ""] = freeAddresses(2)
    const output = openSync(join(directory, "pd.log"), "w")
    const child = Bun.spawn(
      [
        binary,
        ...["--name", "pd", "--data-dir", join(directory, "pd")],
        ...["--client-urls", `http://${clients}`, "--peer-urls", `http://${peers}`]
      ],
      { stdin: "ignore", stdout: output, stderr: output }
    )
    const pd = new Pd(clients, child)
    await awaitCondition("PD answers", async () => ((await pd.get("/leader")) === undefined ? undefined : true))
    return pd
  }
  async stop(): Promise<void> {
    this.child.kill()
    await this.child.exited
  }

  async get<A>(path: string): Promise<A> {
    const reply = await fetch(`http://${this.address}/pd/api/v1${path}`, { proxy: false })
    if (!reply.ok) throw new Error(`${path}: ${reply.status} ${await reply.text()}`)
    return (await reply.json()) as A
  }
  async post(path: string, body: object): Promise<void> {
    const reply = await fetch(`http://${this.address}/pd/api/v1${path}`, {
      method: "POST",
      body: JSON.stringify(body),
      proxy: false
    })
    if (!reply.ok) throw new Error(`${path}: ${reply.status} ${await reply.text()}`)
  }
  async regions(): Promise<ReadonlyArray<PdRegion>> {
    return (await this.get<{ regions: ReadonlyArray<PdRegion> }>("/regions")).regions
  }
  /** Adds the operator, again while PD refuses it because another one runs on the region, and waits for its effect. */
  async operate(what: string, regionId: number, operator: object, done: (region: PdRegion) => boolean): Promise<void> {
    await awaitCondition(
      what,
      async () => {
        const region = await this.get<PdRegion>(`/region/id/${regionId}`)
        if (done(region)) return true
        await this.post("/operators", { ...operator, region_id: regionId })
        return undefined
      },
      stepTimeoutMs
    )
  }
}

const storesOf = (region: PdRegion): ReadonlyArray<number> => region.peers.map(({ store_id }) => store_id).sort()
const hasThreeVoters = (region: PdRegion): boolean =>
  region.peers.length === 3 && region.peers.every(({ role_name }) => role_name === "Voter")

interface RunningStore {
  readonly id: number
  readonly process: RealProcess
}

const startStore = async (workplace: Workplace, name: string, pd: Pd): Promise<RunningStore> => {
  const flags = {
    ...storeFlags,
    "server.addr": "127.0.0.1:0",
    "server.status-addr": "",
    "storage.data-dir": join(workplace.directory, name),
    "pd.endpoints": pd.address
  }
  const process = workplace.start("store", flagArgs(flags), { name })
  const [, id] = await process.waitForLine(/^store (\d+) of cluster \d+ listening/)
  return { id: Number(id), process }
}

const keyOf = (i: number): string => `key/${String(i).padStart(6, "0")}`
const putAll = async (kv: Kv, value: string): Promise<void> => {
  for (let from = 0; from < keyCount; from += batchKeys) {
    await kv.putMany(Array.from({ length: batchKeys }, (_, i) => [keyOf(from + i), value] as const))
  }
}
const countOf = async (kv: Kv, value: string): Promise<number> => {
  let count = 0
  for await (const [, found] of kv.scan({ prefix: "key/" }).strings()) if (found === value) count++
  return count
}

export const runPd = async (binary: string): Promise<{ readonly passed: number; readonly failed: number }> => {
  if (!existsSync(binary)) throw new Error(`there is no file ${binary}`)
  let passed = 0
  let failed = 0
  const check = async (what: string, run: () => Promise<unknown>): Promise<void> => {
    const startedMs = performance.now()
    try {
      await run()
      passed++
      console.log(`ok    ${what} (${Math.round(performance.now() - startedMs)} ms)`)
    } catch (error) {
      failed++
      console.log(`FAIL  ${what}: ${String(error)}`)
    }
  }
  await using workplace = makeWorkplace()
  const pd = await Pd.start(binary, workplace.directory)
  try {
    const wait = (what: string, look: () => Promise<boolean>): Promise<unknown> =>
      awaitCondition(what, async () => ((await look()) ? true : undefined), stepTimeoutMs)
    const stores: Array<RunningStore> = []
    await check("three stores bootstrap and join", async () => {
      for (const name of ["store-1", "store-2", "store-3"]) stores.push(await startStore(workplace, name, pd))
    })
    await check("every region grows to three voters", () =>
      wait("three voters", async () => (await pd.regions()).every(hasThreeVoters))
    )
    const kv = await connect(pd.address)
    const first = "1".repeat(valueBytes)
    await check(`${keyCount} keys are written, and regions split`, async () => {
      await putAll(kv, first)
      await wait(
        "eight regions with data",
        async () => (await pd.regions()).filter((r) => r.approximate_keys > 0).length >= 8
      )
    })
    await check("every key is read back", async () => {
      const count = await countOf(kv, first)
      if (count !== keyCount) throw new Error(`${count} keys`)
    })
    await check("leaders are balanced over the stores", () =>
      wait("a leader on each store", async () => {
        const leaders = new Set((await pd.regions()).map(({ leader }) => leader?.store_id))
        return stores.every(({ id }) => leaders.has(id))
      })
    )
    const second = "2".repeat(valueBytes)
    await check("regions are scattered", async () => {
      const ids = (await pd.regions()).map(({ id }) => id)
      await pd.post("/operators", { name: "scatter-regions", region_ids: ids })
      await wait("three voters and a leader", async () =>
        (await pd.regions()).every((now) => hasThreeVoters(now) && now.leader !== undefined)
      )
    })
    // PD shows a region as hot once it was so for so many minutes.
    await pd.post("/config", { "hot-region-cache-hits-threshold": 0 })
    await check("PD sees regions that are written a lot", () =>
      wait("a hot region", async () => {
        await putAll(kv, second)
        const hot = await pd.get<{ as_leader: Record<string, { regions_count: number }> | null }>(
          "/hotspot/regions/write"
        )
        return Object.values(hot.as_leader ?? {}).some(({ regions_count }) => regions_count > 0)
      })
    )

    const region = (await pd.regions()).find(({ approximate_keys }) => approximate_keys > 0)!
    const other = storesOf(region).find((id) => id !== region.leader?.store_id)!
    await check("a leader is transferred", () =>
      pd.operate(
        "the transfer",
        region.id,
        { name: "transfer-leader", to_store_id: other },
        (now) => now.leader?.store_id === other
      )
    )
    await check("a fourth store joins", async () => {
      stores.push(await startStore(workplace, "store-4", pd))
    })
    await check("a leader's own peer is replaced by the peer that is to lead next", async () => {
      const target = stores[3]!.id
      const moved = (await pd.regions()).find((now) => now.leader !== undefined && !storesOf(now).includes(target))!
      const from = moved.leader!.store_id
      // PD has the leader enter the joint configuration that demotes it, and hand over before it is left.
      const to = { to_store_ids: [target, ...storesOf(moved).filter((id) => id !== from)] }
      const roles = { peer_roles: ["leader", "follower", "follower"] }
      await pd.operate(
        "the replacement",
        moved.id,
        { name: "transfer-region", ...to, ...roles },
        (now) => hasThreeVoters(now) && now.leader?.store_id === target && !storesOf(now).includes(from)
      )
    })
    await check("a store that died is replaced", async () => {
      await pd.post("/config", { "max-store-down-time": "10s" })
      const dead = stores[0]!
      await dead.process.kill()
      await wait("no region has a peer there", async () =>
        (await pd.regions()).every((now) => hasThreeVoters(now) && !storesOf(now).includes(dead.id))
      )
    })
    await check("every key is read again", async () => {
      const count = await countOf(kv, second)
      if (count !== keyCount) throw new Error(`${count} keys`)
    })
    await check("deleted regions are reported as empty", async () => {
      await kv.deleteRange({ prefix: "key/" })
      await wait("no keys", async () => (await pd.regions()).every(({ approximate_keys }) => approximate_keys === 0))
    })
    await kv.close()
  } finally {
    await pd.stop()
  }
  return { passed, failed }
}
