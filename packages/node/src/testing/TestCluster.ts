/**
 * A cluster of real processes in a temporary directory. A member keeps its data directory and its addresses over
 * restarts.
 *
 * `await using` ends all processes and deletes the directory.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freeAddresses } from "./freeAddresses.ts"
import { awaitReplicated } from "./observe.ts"
import { type Ended, type RealProcess, type SpawnOptions, spawnProcess } from "./RealProcess.ts"

export type Flags = Readonly<Record<string, string>>

const mainOf = (app: "scheduler" | "store" | "playground"): string =>
  fileURLToPath(new URL(`../../../../apps/${app}/src/main.ts`, import.meta.url))

/** A temporary directory and the processes started for one test. */
export interface Workplace extends AsyncDisposable {
  readonly directory: string
  /** Starts one of the programs. The caller passes the data directory in `args`. */
  start(
    app: "scheduler" | "store" | "playground",
    args: ReadonlyArray<string>,
    options?: Pick<SpawnOptions, "env" | "fileKibMax"> & { readonly name?: string }
  ): RealProcess
}

export const makeWorkplace = (): Workplace => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-test-"))
  const started: Array<RealProcess> = []
  return {
    directory,
    start: (app, args, options = {}) => {
      const process = spawnProcess({ ...options, name: options.name ?? app, main: mainOf(app), args, cwd: directory })
      started.push(process)
      return process
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(started.map((process) => (process.isRunning() ? process.kill() : process.ended)))
      // With TEST_KEEP_FILES the directory stays. The script that sets the variable removes it, unless the test has
      // failed.
      if (process.env["TEST_KEEP_FILES"] === undefined) rmSync(directory, { recursive: true, force: true })
    }
  }
}

export const flagArgs = (flags: Flags): Array<string> =>
  Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value])

/** One process of the cluster, over all its restarts. */
export interface Member {
  readonly name: string
  readonly directory: string
  /** `host:port` of the last start. */
  readonly address: string
  /** The process of the last start. */
  readonly process: RealProcess
  /** Sends SIGTERM and waits; fails if the exit code is not 0. */
  stop(): Promise<Ended>
  /** Sends SIGKILL, so that the process cannot save or announce anything. */
  kill(): Promise<Ended>
  pause(): void
  resume(): void
  /**
   * Starts the process again, with the same directory and addresses; `flags` override those of the first start, and
   * undefined removes one. Waits until it listens.
   */
  restart(flags?: Readonly<Record<string, string | undefined>>): Promise<void>
}

export interface StoreMember extends Member {
  readonly storeId: number
  readonly statusAddress: string
}

export interface TestCluster extends AsyncDisposable {
  readonly workplace: Workplace
  readonly scheduler: Member
  readonly stores: ReadonlyArray<StoreMember>
  addStore(flags?: Flags): Promise<StoreMember>
}

export interface TestClusterOptions {
  readonly stores: number
  /** The value of the `storage.engine` setting. */
  readonly engine: string
  readonly storeFlags?: Flags
  readonly schedulerFlags?: Flags
}

/**
 * Shorter intervals than in a real cluster, so that elections and heartbeats fit into a test, but long enough for many
 * processes on few cores. An election takes 0.5 to 1 s.
 */
export const quickStoreFlags: Flags = {
  "raftstore.raft-tick": "50ms",
  "raftstore.heartbeat-ticks": "2",
  "raftstore.election-ticks": "10",
  "raftstore.lease": "400ms",
  "raftstore.split-check-interval": "200ms",
  "raftstore.region-heartbeat-interval": "500ms",
  "raftstore.store-heartbeat-interval": "500ms"
}

/**
 * Store flags for tests that need the leader to stay the same. On a busy machine a process can stall for longer than
 * the election timeout of `quickStoreFlags`. These flags raise the timeout to a minute, so leaders change only by
 * transfer.
 */
export const steadyLeaderFlags: Flags = { "raftstore.election-ticks": "1200" }

/**
 * Starts a cluster and resolves when every region has all its replicas. From then on, a cluster of three stores
 * survives the loss of one store.
 */
export const startCluster = async (options: TestClusterOptions): Promise<TestCluster> => {
  const workplace = makeWorkplace()
  try {
    const scheduler = await startMember(workplace, "scheduler", {
      "storage.engine": options.engine,
      ...options.schedulerFlags
    })
    const addStore = async (number: number, flags: Flags = {}): Promise<StoreMember> => {
      const member = await startMember(
        workplace,
        "store",
        {
          "storage.engine": options.engine,
          "pd.endpoints": scheduler.address,
          ...quickStoreFlags,
          ...options.storeFlags,
          ...flags
        },
        `store-${number}`
      )
      return member
    }
    // The first store bootstraps the cluster, the others join it.
    const stores: Array<StoreMember> = []
    if (options.stores > 0) stores.push(await addStore(1))
    const others = Array.from({ length: Math.max(0, options.stores - 1) }, (_, i) => addStore(i + 2))
    stores.push(...(await Promise.all(others)))
    if (stores.length > 0) await awaitReplicated(stores)
    return {
      workplace,
      scheduler,
      stores,
      addStore: async (flags) => {
        const store = await addStore(stores.length + 1, flags)
        stores.push(store)
        return store
      },
      [Symbol.asyncDispose]: () => workplace[Symbol.asyncDispose]()
    }
  } catch (error) {
    await workplace[Symbol.asyncDispose]()
    throw error
  }
}

const listening = /^.*listening on (\S+?)(?:, status on (\S+))?$/

const startMember = async (
  workplace: Workplace,
  app: "scheduler" | "store",
  flags: Flags,
  name: string = app
): Promise<StoreMember> => {
  const directory = join(workplace.directory, name)
  const [addr = "", statusAddr = ""] = freeAddresses(2)
  let settings: Flags = {
    "server.addr": addr,
    ...(app === "store" ? { "server.status-addr": statusAddr } : {}),
    ...(flags["storage.engine"] === "memory" ? {} : { "storage.data-dir": directory }),
    ...flags
  }
  let life = workplace.start(app, flagArgs(settings), { name })
  let address = ""
  let statusAddress = ""
  let announcement = ""
  const announced = async (): Promise<void> => {
    ;[announcement = "", address = "", statusAddress = ""] = await life.waitForLine(listening)
    const bound = { "server.addr": address, ...(app === "store" ? { "server.status-addr": statusAddress } : {}) }
    settings = { ...settings, ...bound }
  }
  await announced()
  return {
    name,
    directory,
    get address() {
      return address
    },
    get statusAddress() {
      return statusAddress
    },
    storeId: Number(/^store (\d+) /.exec(announcement)?.[1] ?? 0),
    get process() {
      return life
    },
    stop: async () => {
      const ended = await life.stop()
      if (ended.code !== 0)
        throw new Error(`${name} ended with ${ended.code ?? ended.signal}:\n${ended.lines.join("\n")}`)
      return ended
    },
    kill: () => life.kill(),
    pause: () => life.signal("SIGSTOP"),
    resume: () => life.signal("SIGCONT"),
    restart: async (changed = {}) => {
      if (life.isRunning()) throw new Error(`${name} is still running`)
      const given = Object.entries({ ...settings, ...changed })
      settings = Object.fromEntries(given.flatMap(([flag, text]) => (text === undefined ? [] : [[flag, text]])))
      life = workplace.start(app, flagArgs(settings), { name })
      await announced()
    }
  }
}
