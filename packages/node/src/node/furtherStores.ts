/**
 * Runs a node's additional stores, beyond the first. A store uses only one thread, so each additional store is a child
 * process. The child runs this same program, and gets its settings in an IPC message. It exits at once when the node's
 * process is gone, so that a new start finds its directory and ports free.
 *
 * The child stops at an IPC message, and ignores SIGINT and SIGTERM. By default, systemd signals all processes of a
 * service at once, but the stores must serve until the node has uploaded its backup and handed over its scheduler.
 */

import { spawn } from "node:child_process"
import { join } from "node:path"
import { expandHome } from "@reefkv/base"
import { ConfigProblems } from "@reefkv/server"
import type { metapb } from "@reefkv/wire"
import { memoryBytesMin, tooLittleText } from "@reefkv/wire"
import { Deferred, Effect, type Scope } from "effect"
import type { StoreValues } from "../servers/storeProcess.ts"
import { StartError } from "../settings/command.ts"
import { type NodeParts, type NodeValues, storeAddresses, storeNumberOf } from "./nodeParts.ts"

/** The only command-line argument of a child process that runs a store. */
export const furtherStoreArgument = "store-of-node"
const storesMax = 64
const portMax = 65_535

export interface FurtherStore {
  readonly values: StoreValues
  /**
   * Identifies the store's position in the cluster: the node's address with `#2`, `#3`, …. After the node's directory
   * is wiped, the new store with this address replaces the old store.
   */
  readonly nodeAddress: string
  readonly tenure: metapb.Tenure
}

/**
 * Validates `node.stores` against the memory, the ports and the existing store folders. `entries` are the names in the
 * node's directory.
 */
export const checkStores = (
  { node, storage }: NodeValues,
  entries: ReadonlyArray<string>
): Effect.Effect<void, ConfigProblems> => {
  const refuse = (text: string) => Effect.fail(new ConfigProblems({ problems: [`node.stores: ${text}`] }))
  const { statusPort, storePort, stores } = node
  if (stores < 1 || stores > storesMax) return refuse(`expected 1 to ${storesMax}, got ${stores}`)
  if (storage.memory !== 0 && storage.memory / stores < memoryBytesMin) {
    return refuse(`${stores} stores share storage.memory, and each must have ${tooLittleText}`)
  }
  const overlap = storePort !== 0 && statusPort !== 0 && Math.abs(statusPort - storePort) < stores
  if (stores > 1 && (overlap || Math.max(storePort, statusPort) + stores - 1 > portMax)) {
    return refuse(
      `${stores} ports each, starting at store-port ${storePort} and status-port ${statusPort}, overlap or exceed ${portMax}`
    )
  }
  const left = entries.find((name) => (storeNumberOf(name) ?? 0) > stores)
  if (left === undefined) return Effect.void
  return refuse(
    `${stores} is too few, because ${expandHome(node.dataDir)} has the folder ${left}. To remove that store, run \`ctl remove-store\` while it runs, and then delete its folder`
  )
}

/**
 * Derives the settings of the additional stores, which differ from the first store only in their folder and ports. They
 * share its label `host`, which keeps two replicas of a region off the same machine.
 */
export const furtherStoresOf = (
  { node }: NodeValues,
  parts: NodeParts,
  tenure: metapb.Tenure
): ReadonlyArray<FurtherStore> => {
  const { address, store } = parts
  return Array.from({ length: node.stores - 1 }, (_, i): FurtherStore => {
    const after = (port: number): number => (port === 0 ? 0 : port + i + 1)
    const server = { ...store.server, ...storeAddresses(parts, after(node.storePort), after(node.statusPort)) }
    const storage = { ...store.storage, dataDir: join(expandHome(node.dataDir), `store-${i + 2}`) }
    return { values: { ...store, server, storage }, nodeAddress: `${address}#${i + 2}`, tenure }
  })
}

/**
 * Returns the path of this program's script, as the argument for a child process. A compiled executable needs no such
 * argument, because it contains its script.
 */
const ownProgram = (): ReadonlyArray<string> =>
  process.argv.slice(1, 2).filter((path) => !/^(\/\$bunfs\/|B:.~BUN)/.test(path))

/**
 * Starts a store in a child process, and returns once it serves. The result is an effect that fails when the process
 * ends. Closing the scope stops the store gracefully.
 */
export const runFurtherStore = Effect.fnUntraced(function* (
  store: FurtherStore
): Effect.fn.Return<Effect.Effect<never, StartError>, StartError, Scope.Scope> {
  const serves = Deferred.makeUnsafe<void>()
  const ended = Deferred.makeUnsafe<never, StartError>()
  const end = (how: string): void => {
    const message = `the store in ${store.values.storage.dataDir} ${how}`
    Deferred.doneUnsafe(ended, Effect.fail(new StartError({ message })))
  }
  const start = Effect.sync(() => {
    // Detach the child into its own process group, so that no signal of the terminal reaches it.
    const child = spawn(process.execPath, [...ownProgram(), furtherStoreArgument], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      serialization: "advanced",
      detached: true
    })
    child.on("message", (message) => {
      if (message === "serves") Deferred.doneUnsafe(serves, Effect.void)
      else child.send(store)
    })
    child.on("error", (error) => end(`has failed: ${error.message}`))
    child.on("exit", (code, signal) => end(`has ended with ${signal ?? `exit code ${code}`}`))
    return child
  })
  yield* Effect.acquireRelease(start, (child) => {
    const hasEnded = Deferred.isDoneUnsafe(ended)
    if (child.connected) child.send("stop")
    // If the stop fails, for example in a sync, the node's exit code must show that.
    return Effect.catch(Deferred.await(ended), (error) =>
      !hasEnded && child.exitCode ? Effect.die(error) : Effect.void
    )
  })
  yield* Effect.raceFirst(Deferred.await(serves), Deferred.await(ended))
  return Deferred.await(ended)
})

/** Asks the parent node for the store's settings. It runs in the store's child process. */
export const receiveFurtherStore: Effect.Effect<FurtherStore, StartError> = Effect.callback((resume) => {
  if (process.send === undefined) {
    return resume(
      Effect.fail(new StartError({ message: `${furtherStoreArgument} is started by \`reefkv node --stores\`` }))
    )
  }
  process.once("disconnect", () => process.kill(process.pid, "SIGKILL"))
  process.once("message", (message: FurtherStore | "stop") =>
    resume(message === "stop" ? Effect.interrupt : Effect.succeed(message))
  )
  process.send("asks")
})

/** Calls `stop` when the parent node stops this store. It runs in the store's child process. */
export const listenForNodeStop = (stop: () => void): void =>
  void process.on("message", (message) => {
    if (message === "stop") stop()
  })

export const tellNodeOfServing: Effect.Effect<void> = Effect.sync(() => void process.send?.("serves"))
