/** Three processes of `reefkv node` with default settings: the cluster that a user gets without tuning. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { entryIn } from "../entryIn.ts"
import { spawnChild, until } from "../process/child.ts"
import { openControl, settleTimeoutMs } from "./control.ts"
import { type Engine, keepsFiles, ownRoot, type ReefCluster, startReef, untilReplicated } from "./reefkv.ts"

export type DefaultCluster = Pick<ReefCluster, "control" | "schedulerAddress" | "stop" | "stores">

export interface DefaultNodesOptions {
  readonly engine: Engine
  readonly directory: string
  /** The directory of another checkout to run instead of this one. */
  readonly root?: string | undefined
  /** Additional flags for each node. */
  readonly flags?: ReadonlyArray<string>
}

const nodes = 3

/** The name of a node's scheduler is its address. */
const leaderOf = async (address: string): Promise<string | undefined> => {
  const reply = await fetch(`http://${address}/pd/api/v1/leader`, { proxy: false })
  return reply.ok ? ((await reply.json()) as { readonly name?: string }).name : undefined
}

/** A checkout from before the command `reefkv node` runs a scheduler and three stores instead. */
export const startDefaultNodes = async (options: DefaultNodesOptions): Promise<DefaultCluster> => {
  const { directory, engine, root = ownRoot } = options
  if (!existsSync(join(entryIn(root, "process", "node"), "../node"))) return startReef({ ...options, stores: nodes })
  const hasFiles = await keepsFiles(engine)
  const peers = freeAddresses(nodes)
  const stores = await Promise.all(
    peers.map(async (host, i) => {
      const child = spawnChild(`node ${i + 1}`, [
        ...[process.execPath, join(root, "packages/reefkv/src/cli/reefkv.ts"), "node"],
        ...(hasFiles ? ["--data", join(directory, `node-${i + 1}`)] : []),
        ...["--host", host, "--peers", peers.join()],
        ...["--storage.engine", engine, ...(options.flags ?? [])]
      ])
      const said = await child.line(/listening on ([^,\s]+), status on (\S+)/)
      return { child, address: said[1]!, statusAddress: said[2]! }
    })
  )
  const schedulerAddress = await until("a leader of the schedulers", settleTimeoutMs, () => leaderOf(peers[0]!))
  const control = await openControl(schedulerAddress)
  await untilReplicated(control, nodes)
  return {
    schedulerAddress,
    stores,
    control,
    stop: async () => {
      await control.close()
      // The data is not needed again, and nodes that stop together would wait for each other to take their leaders.
      await Promise.all(stores.map(({ child }) => child.stop("SIGKILL")))
    }
  }
}
