/** Finds the servers of the other systems, and installs the libraries that the workspace does not have. */
import { existsSync, realpathSync } from "node:fs"
import { dirname, join } from "node:path"
import { ownRoot } from "../cluster/reefkv.ts"
import { tikvVersion } from "../cluster/tikv.ts"
import type { SystemName } from "./suites.ts"

export const peersFolder = join(ownRoot, "bench/peers")

/** The folder with `initdb` and `postgres`. Another `postgres` on the PATH may be of a version that cannot read the data. */
export const postgresFolder = (): string | undefined => {
  const initdb = Bun.which("initdb")
  if (initdb === null) return undefined
  const folder = dirname(realpathSync(initdb))
  return existsSync(join(folder, "postgres")) ? folder : undefined
}

const needsPostgres = (system: SystemName): boolean => system === "postgres" || system === "pg-boss"

/** The programs that the system needs, if they are not on the PATH. */
export const missingFor = (system: SystemName): string | undefined => {
  if (system === "bullmq") return Bun.which("redis-server") === null ? "redis-server" : undefined
  return needsPostgres(system) && postgresFolder() === undefined ? "initdb, with postgres in its folder," : undefined
}

const firstMatch = (command: ReadonlyArray<string>, pattern: RegExp): string =>
  pattern.exec(Bun.spawnSync([...command]).stdout.toString())?.[1] ?? "of an unknown version"

/** The servers that these systems run on, with their versions. */
export const serverVersionsFor = (systems: ReadonlyArray<SystemName>): ReadonlyArray<string> => {
  const folder = systems.some(needsPostgres) ? postgresFolder() : undefined
  return [
    ...(folder === undefined ? [] : [`Postgres ${firstMatch([join(folder, "postgres"), "--version"], /(\d+[.\d]*)/)}`]),
    ...(systems.includes("tikv") ? [tikvVersion()] : []),
    ...(systems.includes("bullmq") ? [`Redis ${firstMatch(["redis-server", "--version"], /v=(\S+)/)}`] : [])
  ]
}

export const installLibrariesFor = (systems: ReadonlyArray<SystemName>): void => {
  if (!systems.includes("bullmq") && !systems.includes("pg-boss")) return
  const command = [process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"]
  const { stderr, success } = Bun.spawnSync(command, { cwd: peersFolder })
  if (!success) throw new Error(`BullMQ and pg-boss cannot be installed in ${peersFolder}:\n${stderr}`)
}
