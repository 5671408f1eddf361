/** Starts a database of each kind as its users do: with `open`, or as a node with a client. */
import { localProcess } from "@reefkv/client"
import { layerLogTo, startNode } from "@reefkv/node"
import { freeAddresses } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { collection, connect, type Database, open, unchecked } from "../../../../packages/reefkv/src/index.ts"

export const kinds = ["plain", "restoreIfEmpty", "durable", "cluster", "restoring cluster"] as const
export type Kind = (typeof kinds)[number]

/** A container has promised to stop writing when it loses the archive. */
export const isContainer = (kind: Kind): boolean => kind === "restoreIfEmpty" || kind === "durable"
export const isCluster = (kind: Kind): boolean => kind === "cluster" || kind === "restoring cluster"
export const restoresIfEmpty = (kind: Kind): boolean => isContainer(kind) || kind === "restoring cluster"

export const orders = collection("orders", { key: [String], value: unchecked<string>() })
export const ordersIn = async (db: Database): Promise<Array<string>> =>
  (await db.in(orders).list().toArray()).map(([, order]) => order).sort()

/** The timeout of a call is longer than the 8 s of silence after which a container replaces another. */
const options = { timeoutMs: 10_000, onEvent() {} }

export interface Started {
  readonly db: Database
  /** The stop that a user asks for. It rejects if the archive may lack writes. */
  stop(): Promise<void>
  /** Frees the resources of a process that counts as killed. */
  discard(): Promise<void>
}

export const run = <A, E>(effect: Effect.Effect<A, E>): Promise<A> =>
  Effect.runPromiseWith(localProcess.context)(effect)

const startEmbedded = async (kind: Kind, directory: string, to: string): Promise<Started> => {
  const db = await open(directory, { ...options, backup: { to, ...(isContainer(kind) && { [kind]: true }) } })
  const discard = async () => void (await Promise.allSettled([db.close()]))
  await ordersIn(db).catch((error) => discard().then(() => Promise.reject(error)))
  return { db, stop: () => db.close(), discard }
}

/** One store needs no balancing, and the scheduler's timers for it would cost most of an idle node's CPU time. */
const quietScheduler = { "schedule.patrol-interval": "10s", "schedule.schedule-interval-min": "5s" }

const startCluster = async (kind: Kind, directory: string, to: string, addresses: Array<string>): Promise<Started> => {
  if (addresses.length === 0) addresses.push(...freeAddresses(3))
  const [, storePort, statusPort] = addresses.map((address) => Number(address.split(":")[1]))
  const settings = { ...quietScheduler, "backup.to": to, "backup.restore-if-empty": `${restoresIfEmpty(kind)}` }
  const scope = Scope.makeUnsafe()
  let connecting: Promise<Database> | undefined
  const end = async (exit: Exit.Exit<void, string>): Promise<void> => {
    await Promise.allSettled([connecting?.then((db) => db.close())])
    await run(Scope.close(scope, exit))
  }
  // A node whose scope fails skips the last steps of its backup.
  const discard = () => end(Exit.fail("killed"))
  try {
    const starting = startNode({ directory, host: addresses[0], storePort, statusPort, settings })
    const node = await run(
      Effect.provide(
        Scope.provide(starting, scope),
        layerLogTo("error", () => {})
      )
    )
    connecting = connect(node.address, options)
    const serving = connecting.then((db) => ordersIn(db).then(() => db))
    const db = await run(
      Effect.raceFirst(node.failed, Effect.tryPromise({ try: () => serving, catch: (error) => error }))
    )
    return { db, stop: () => end(Exit.void), discard }
  } catch (error) {
    // An operator stops a refused node, and that stop must not close another database's archive.
    await Promise.allSettled([end(Exit.void)])
    throw error
  }
}

/**
 * Resolves once the database has answered a read, and rejects with its refusal. A node keeps its `addresses` for life,
 * so its first start fills that list.
 */
export const startKind = (kind: Kind, directory: string, to: string, addresses: Array<string>): Promise<Started> =>
  isCluster(kind) ? startCluster(kind, directory, to, addresses) : startEmbedded(kind, directory, to)
