/** TiKV as a system of the benchmarks. The launcher of `conformance tikv` starts it, and has its settings. */
import { TikvCluster, whyNoTikv } from "../../../tests/conformance/tikv/TikvCluster.ts"
import type { Servers } from "./Servers.ts"

export const tikvName = "tikv"

/** Includes the path, because builds of one version differ in speed. Fails if TiKV or PD is missing. */
export const tikvVersion = (): string => {
  const missing = whyNoTikv()
  if (missing !== undefined) throw new Error(missing)
  const said = Bun.spawnSync(["tikv-server", "--version"]).stdout.toString()
  return `TiKV ${/Release Version:\s*(\S+)/.exec(said)?.[1] ?? "of an unknown version"} (${Bun.which("tikv-server")})`
}

export const startTikv = async (stores: number, directory: string): Promise<Servers> => {
  const cluster = await TikvCluster.start({ stores, parent: directory })
  const all = [cluster.pd, ...cluster.stores]
  return {
    address: cluster.address,
    dataDirectories: cluster.stores.map(({ name }) => cluster.dataFolderOf(name)),
    pids: () => all.map(({ pid }) => pid),
    kill: async () => void (await Promise.all(all.map((server) => server.kill()))),
    startAgain: async () => {
      await cluster.pd.start()
      await Promise.all(cluster.stores.map((store) => store.start()))
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]()
  }
}
