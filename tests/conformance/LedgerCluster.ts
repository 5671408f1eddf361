/**
 * Three nodes for ledger.ts. Each method returns when the scheduler shows its effect. The nodes run this checkout's
 * code, or that of the installed checkout in the variable `TEST_CHECKOUT`.
 */
import { join, resolve } from "node:path"
import { awaitCondition, fetchJson, flagArgs, freeAddresses, spawnProcess } from "@reefkv/node/testing"
import { encodeMemcomparable } from "../../packages/wire/src/index.ts"

const nodeCount = 3
const timeoutMs = 120_000
const mainPath = "packages/reefkv/src/cli/reefkv.ts"

interface Region {
  readonly id: number
  readonly start_key: string
  readonly end_key: string
  readonly leader?: { readonly store_id: number }
  readonly peers: ReadonlyArray<{ readonly role_name: string; readonly store_id: number }>
}

export interface LedgerCluster extends AsyncDisposable {
  readonly address: string
  split(key: string): Promise<void>
  /** Removes the border at the key. */
  merge(key: string): Promise<void>
  /** Moves the leader of the key's region to the next store. */
  transferLeader(key: string): Promise<void>
  /** Ends the node that leads the schedulers, after making it the leader of the key's region, and starts it again. */
  restart(how: "kill" | "stop", key: string): Promise<void>
}

const hexOf = (key: string): string =>
  Buffer.from(encodeMemcomparable(Buffer.from(key)))
    .toString("hex")
    .toUpperCase()

export const startLedgerCluster = async (directory: string): Promise<LedgerCluster> => {
  const checkout = process.env["TEST_CHECKOUT"]
  const hosts = freeAddresses(nodeCount)
  const storePorts = freeAddresses(nodeCount).map((address) => address.split(":")[1]!)
  const address = hosts[0]!
  const start = (i: number) => {
    const flags = flagArgs({
      data: join(directory, `node-${i}`),
      host: hosts[i]!,
      peers: hosts.join(),
      "node.store-port": storePorts[i]!,
      // Leaders move and regions merge only on request, so that the healthy phase has neither.
      "schedule.schedulers": "balance-region",
      "schedule.merge-schedule-limit": "0"
    })
    const name = `node ${hosts[i]}`
    const main = resolve(checkout ?? join(import.meta.dir, "../.."), mainPath)
    return spawnProcess({ name, main, args: ["node", ...flags] })
  }
  const nodes = hosts.map((_, i) => start(i))
  const storeOf = async (i: number): Promise<number> =>
    Number((await nodes[i]!.waitForLine(/^store (\d+) of cluster/, timeoutMs))[1])
  const stores = await Promise.all(nodes.map((_, i) => storeOf(i)))

  const regions = async (): Promise<ReadonlyArray<Region>> =>
    ((await fetchJson(address, "/pd/api/v1/regions")) as { readonly regions: ReadonlyArray<Region> }).regions
  const regionAt = (all: ReadonlyArray<Region>, key: string): Region => {
    const hex = hexOf(key)
    const found = all.find(({ end_key, start_key }) => start_key <= hex && (end_key === "" || hex < end_key))
    if (found?.leader === undefined) throw new Error(`no region with a leader has ${key}`)
    return found
  }
  /** Requests operators until `next` returns none. A request is rejected while the region has another operator. */
  const operate = (what: string, next: (all: ReadonlyArray<Region>) => object | undefined): Promise<true> => {
    const step = async (): Promise<true | undefined> => {
      const operator = next(await regions())
      if (operator === undefined) return true
      const request = { method: "POST", body: JSON.stringify(operator), proxy: false } as const
      const response = await fetch(`http://${address}/pd/api/v1/operators`, request)
      if (!response.ok) throw new Error(await response.text())
      return undefined
    }
    return awaitCondition(what, step, timeoutMs)
  }
  const moveLeader = (key: string, store: number): Promise<true> =>
    operate(`store ${store} leads ${key}`, (all) => {
      const { id, leader } = regionAt(all, key)
      return leader?.store_id === store ? undefined : { name: "transfer-leader", region_id: id, to_store_id: store }
    })
  const isReplicated = ({ peers }: Region): boolean =>
    peers.filter(({ role_name }) => role_name === "Voter").length === nodeCount
  await awaitCondition("all voters", async () => isReplicated(regionAt(await regions(), "")) || undefined, timeoutMs)

  return {
    address,
    split: async (key) => {
      await operate(`a split at ${key}`, (all) => {
        const { id, start_key } = regionAt(all, key)
        if (start_key === hexOf(key)) return undefined
        return { name: "split-region", region_id: id, policy: "usekey", keys: [hexOf(key)] }
      })
    },
    merge: async (key) => {
      await operate(`a merge at ${key}`, (all) => {
        const { id, start_key } = regionAt(all, key)
        if (start_key !== hexOf(key)) return undefined
        const left = all.find(({ end_key }) => end_key === start_key)
        return { name: "merge-region", source_region_id: id, target_region_id: left?.id }
      })
    },
    transferLeader: async (key) => {
      const { leader } = await awaitCondition(`a leader of ${key}`, async () => regionAt(await regions(), key))
      await moveLeader(key, stores[(stores.indexOf(leader!.store_id) + 1) % nodeCount]!)
    },
    restart: async (how, key) => {
      const { name } = (await awaitCondition("a leader of the schedulers", () =>
        fetchJson(address, "/pd/api/v1/leader")
      )) as { readonly name: string }
      const i = hosts.indexOf(name)
      await moveLeader(key, stores[i]!)
      await nodes[i]![how]()
      nodes[i] = start(i)
      await storeOf(i)
      // This shows that the node serves again: only a replica that has caught up can lead.
      await moveLeader(key, stores[(i + 1) % nodeCount]!)
      await moveLeader(key, stores[i]!)
    },
    [Symbol.asyncDispose]: async () => {
      const crashed = nodes.filter((node) => !node.isRunning())
      await Promise.all(nodes.map((node) => node.kill()))
      for (const { ended, name } of crashed) throw new Error(`${name} ended by itself:\n${(await ended).stderr}`)
    }
  }
}
