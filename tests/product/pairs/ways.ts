/** The five ways to open a database. Each can tell whether the database still is what its name says. */
import { join } from "node:path"
import { Engine } from "@reefkv/engine"
import type { SqliteEngineHandle } from "@reefkv/engine-sqlite"
import { awaitCondition, fetchJson, flagArgs, steadyLeaderFlags } from "@reefkv/node/testing"
import { Context, Effect, Layer } from "effect"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import type { Database, DatabaseEvent, OpenOptions } from "../../../packages/reefkv/src/index.ts"
import { inCheckout, open } from "../salvage/product.ts"
import { PlannedFailure } from "./Feature.ts"
import { same } from "./Model.ts"

const { embeddedOf }: typeof import("@reefkv/database") = await import(inCheckout("database/src/index.ts"))

export interface Opened {
  readonly db: Database
  readonly isEmbedded: boolean
  /** Throws unless the database is open in this way. */
  readonly confirm: () => Promise<void>
  /** Writes the memtable to SQLite's file. Only an owner has it. */
  readonly flush?: () => Promise<void>
}

/** Longer than the sweep waits for a case, so that a slow machine fails no call. */
export const timeoutMs = scaled(3_600_000)

/** Where the processes of one database find it. */
export interface Site {
  readonly folder: string
  /** The place of the continuous backup, if the database has one. */
  readonly archive: string | undefined
  /** Three addresses for nodes. */
  readonly hosts: ReadonlyArray<string>
}

/** A process that must run beside the one that opens the database. */
export interface Companion {
  readonly name: string
  readonly main: string
  readonly args: ReadonlyArray<string>
  /** The line that it must print first. */
  readonly ready?: RegExp
}

const backupInterval = "100ms"

/** A healthy database sends these, the last ones only on a slow machine. */
const harmless: ReadonlyArray<DatabaseEvent["type"]> = [
  "indexes-filled",
  "backup-base",
  "backup-current",
  "node-waits",
  "node-log",
  "watch-waits",
  "backup-stalled"
]

/** Ends the process, which fails the running case. */
export const fail = (cause: unknown): never => {
  console.error(cause)
  process.exit(1)
}

/** While the main module awaits something, Bun only prints an uncaught error, and the case could still pass. */
export const failOnProblems = (): void => {
  for (const event of ["uncaughtException", "unhandledRejection", "warning"]) process.on(event, fail)
}

const onEvent = (event: DatabaseEvent): void => {
  const isPlanned = event.type === "job-failed" && event.error instanceof PlannedFailure
  const isFirstBuild = event.type === "sql-build" && event.cause === "first-use"
  if (!isPlanned && !isFirstBuild && !harmless.includes(event.type)) fail(event)
}

const optionsOf = ({ archive }: Site): OpenOptions => ({
  timeoutMs,
  onEvent,
  ...(archive !== undefined && { backup: { to: archive, interval: backupInterval } })
})

const embedded = async (directory: string | undefined, isOwner: boolean, site: Site): Promise<Opened> => {
  const db = await open(directory ?? ":memory:", optionsOf(site))
  const confirm = async () => {
    const found = embeddedOf(db)
    // Only the owner of a store can move its clock.
    same("the way", { directory: found?.directory, isOwner: found?.advanceClock(0) }, { directory, isOwner })
  }
  return { db, isEmbedded: true, confirm }
}

const asOwner = async (site: Site): Promise<Opened> => {
  const { engineFactory } = await import(inCheckout("engine-sqlite/src/store/store.ts"))
  const { layer } = engineFactory
  let engine: SqliteEngineHandle
  engineFactory.layer = (files) =>
    Layer.tap(layer(files), (context) =>
      Effect.sync(() => {
        engine ??= Context.get(context, Engine)
      })
    )
  return { ...(await embedded(join(site.folder, "data"), true, site)), flush: () => Effect.runPromise(engine.flush) }
}

const nodes = async (peers: ReadonlyArray<string>, site: Site): Promise<Opened> => {
  const cluster = { host: peers[0], peers, settings: steadyLeaderFlags, startTimeoutMs: timeoutMs }
  const db = await open(join(site.folder, "node-0"), { ...optionsOf(site), cluster })
  const isReplicated = async () => {
    const { regions } = await fetchJson(peers[0]!, "/pd/api/v1/regions")
    const voters = regions.map((region) => region.peers.filter(({ role_name }) => role_name === "Voter").length)
    return Bun.deepEquals(new Set(voters), new Set([peers.length])) || undefined
  }
  const confirm = async () =>
    void (await awaitCondition(`${peers.length} voters in each region`, isReplicated, 120_000))
  await confirm()
  return { db, isEmbedded: false, confirm }
}

const peersOf = ({ archive, folder, hosts }: Site): Array<Companion> =>
  [1, 2].map((i) => {
    const backup = archive === undefined ? {} : { "backup.to": archive, "backup.interval": backupInterval }
    const place = { data: join(folder, `node-${i}`), host: hosts[i]!, peers: hosts.join() }
    const flags = flagArgs({ ...place, ...steadyLeaderFlags, ...backup, "log.level": "warning" })
    return { name: `node-${i}`, main: inCheckout("reefkv/src/cli/reefkv.ts"), args: ["node", ...flags] }
  })

const ownerOf = (site: Site): Array<Companion> => [
  { name: "owner", main: join(import.meta.dir, "owner.ts"), args: [JSON.stringify(site)], ready: /^open$/ }
]

interface WayToOpen {
  readonly open: (site: Site) => Promise<Opened>
  readonly companions?: (site: Site) => ReadonlyArray<Companion>
}

export const ways = {
  memory: { open: (site) => embedded(undefined, true, site) },
  owner: { open: asOwner },
  guest: { open: (site) => embedded(join(site.folder, "data"), false, site), companions: ownerOf },
  "one-node": { open: (site) => nodes(site.hosts.slice(0, 1), site) },
  "three-nodes": { open: (site) => nodes(site.hosts, site), companions: peersOf }
} satisfies Record<string, WayToOpen>

export type Way = keyof typeof ways
export const wayNames = Object.keys(ways) as ReadonlyArray<Way>
