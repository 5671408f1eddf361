/** A scheduler and stores of ReefKV as real processes, started with the normal commands. */
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { loadEngine } from "@reefkv/node"
import { Effect } from "effect"
import { type Child, spawnChild, until } from "../process/child.ts"
import { type Control, openControl, type Route, settleTimeoutMs } from "./control.ts"

/** The name of a built-in engine, or the absolute path of a module. */
export type Engine = string

export interface ReefOptions {
  readonly engine: Engine
  readonly directory: string
  readonly stores: number
  /** The directory of another checkout to run instead of this one. */
  readonly root?: string | undefined
  /** Additional flags for the scheduler. */
  readonly schedulerFlags?: Readonly<Record<string, string>>
  /** Additional flags for each store. */
  readonly storeFlags?: Readonly<Record<string, string>>
  /** Flags for the runtime of each store, for example for a profiler. */
  readonly runtimeFlags?: ReadonlyArray<string>
}

export interface ReefCluster {
  readonly scheduler: Child
  readonly schedulerAddress: string
  readonly stores: ReadonlyArray<{ readonly child: Child; readonly address: string; readonly statusAddress: string }>
  readonly control: Control
  /** Starts the stopped store at this position of `stores` again, with its data and its address. */
  startAgain(index: number): Promise<void>
  startSchedulerAgain(): Promise<void>
  stop(): Promise<void>
}

export const replicas = 3
const voter = 0

export const ownRoot = fileURLToPath(new URL("../../..", import.meta.url))

const start = (
  root: string | undefined,
  name: string,
  app: string,
  flags: Readonly<Record<string, string>>,
  runtimeFlags: ReadonlyArray<string> = []
): Child =>
  spawnChild(name, [
    process.execPath,
    ...runtimeFlags,
    join(root ?? ownRoot, "apps", app, "src/main.ts"),
    ...Object.entries(flags).flatMap(([key, value]) => [`--${key}`, value])
  ])

export const untilReplicated = (control: Control, stores: number): Promise<true> =>
  until("every region on every store", settleTimeoutMs, async () => {
    const regions = await control.regions()
    const whole = ({ region }: Route): boolean =>
      region.peers.length === Math.min(replicas, stores) && region.peers.every(({ role }) => role === voter)
    return regions.length > 0 && regions.every(whole) ? true : undefined
  })

/** A server refuses a data directory unless its engine keeps files. */
export const keepsFiles = async (engine: Engine): Promise<boolean> =>
  (await Effect.runPromise(loadEngine(engine))).durable

/** Starts the cluster. It is ready when every store has a replica of every region and every region has a leader. */
export const startReef = async (options: ReefOptions): Promise<ReefCluster> => {
  const { directory, engine } = options
  const hasFiles = await keepsFiles(engine)
  const dataIn = (name: string) => (hasFiles ? { "storage.data-dir": join(directory, name) } : {})
  const startScheduler = (address: string) =>
    start(options.root, "scheduler", "scheduler", {
      "server.addr": address,
      "storage.engine": engine,
      ...dataIn("scheduler"),
      ...options.schedulerFlags
    })
  let scheduler = startScheduler("127.0.0.1:0")
  const schedulerAddress = (await scheduler.line(/listening on (\S+)/))[1]!
  const startStore = async (number: number, address = "127.0.0.1:0") => {
    const child = start(
      options.root,
      `store ${number}`,
      "store",
      {
        "server.addr": address,
        "server.status-addr": "127.0.0.1:0",
        "pd.endpoints": schedulerAddress,
        "storage.engine": engine,
        ...dataIn(`store-${number}`),
        ...options.storeFlags
      },
      options.runtimeFlags
    )
    const said = await child.line(/listening on ([^,\s]+), status on (\S+)/)
    return { child, address: said[1]!, statusAddress: said[2]! }
  }
  const first = await startStore(1)
  const rest = await Promise.all(Array.from({ length: options.stores - 1 }, (_, i) => startStore(i + 2)))
  const stores = [first, ...rest]
  const control = await openControl(schedulerAddress)
  await untilReplicated(control, options.stores)
  return {
    get scheduler() {
      return scheduler
    },
    schedulerAddress,
    stores,
    control,
    startAgain: async (index) => {
      stores[index] = await startStore(index + 1, stores[index]?.address)
    },
    startSchedulerAgain: async () => {
      scheduler = startScheduler(schedulerAddress)
      await scheduler.line(/listening on/)
    },
    stop: async () => {
      await control.close()
      await Promise.all(stores.map(({ child }) => child.stop()))
      await scheduler.stop()
    }
  }
}
