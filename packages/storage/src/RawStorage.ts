/** The raw commands as an object of functions, for a program that serves only them. Each runs through `Storage.run`. */
import type { RouterService } from "@reefkv/core"
import type { EngineService } from "@reefkv/engine"
import { Context, Effect, type Scope } from "effect"
import type { Command, CommandRequest } from "./command/Command.ts"
import { defaultStorageConfig, type StorageClocks, type StorageConfig } from "./command/StorageConfig.ts"
import { rawBatchDelete } from "./raw/batchDelete.ts"
import { rawBatchGet } from "./raw/batchGet.ts"
import { rawBatchPut } from "./raw/batchPut.ts"
import { rawChecksum } from "./raw/checksum.ts"
import { rawCompareAndSwap } from "./raw/compareAndSwap.ts"
import { rawDelete } from "./raw/delete.ts"
import { rawDeleteRange } from "./raw/deleteRange.ts"
import { rawGet } from "./raw/get.ts"
import { rawGetKeyTtl } from "./raw/getKeyTtl.ts"
import { rawPut } from "./raw/put.ts"
import { rawBatchScan, rawScan } from "./raw/scan.ts"
import { type Done, makeStorage, type Storage } from "./Storage.ts"

export type RawConfig = Omit<
  StorageConfig,
  "lockWaitersMax" | "gcAskMs" | "resolveEveryMs" | "cleanAtCloseMs" | "ttlCheckPollIntervalMs" | "expiryMarginSeconds"
>
export type RawClocks = StorageClocks
export const defaultRawConfig: RawConfig = defaultStorageConfig

export interface RawStorageParts {
  readonly config: RawConfig
  readonly clocks: RawClocks
  readonly router: RouterService
  readonly engine: EngineService
}

const commandsOf = ({ config, run, stats }: Storage) => {
  const call =
    <Request extends CommandRequest, Response>(command: Command<Request, Response>) =>
    (request: Request, deadlineMs: number, done: Done<Response>): void =>
      run(command, request, deadlineMs, done)
  return {
    config,
    get: call(rawGet),
    batchGet: call(rawBatchGet),
    getKeyTtl: call(rawGetKeyTtl),
    put: call(rawPut),
    batchPut: call(rawBatchPut),
    delete: call(rawDelete),
    batchDelete: call(rawBatchDelete),
    deleteRange: call(rawDeleteRange),
    compareAndSwap: call(rawCompareAndSwap),
    scan: call(rawScan),
    batchScan: call(rawBatchScan),
    checksum: call(rawChecksum),
    stats
  }
}
export type RawCommands = ReturnType<typeof commandsOf>

export class RawStorage extends Context.Service<RawStorage, RawCommands>()("@reefkv/storage/RawStorage") {}

/** Creates the raw commands. They run without a scheduler, so expired values are hidden but not deleted. */
export const makeRawStorage = (parts: RawStorageParts): Effect.Effect<RawCommands, never, Scope.Scope> =>
  Effect.map(
    makeStorage({
      ...parts,
      config: { ...defaultStorageConfig, ...parts.config, ttlCheckPollIntervalMs: 0 },
      scheduler: { timestamp: Effect.never, gcSafePoint: Effect.succeed(0n) }
    }),
    commandsOf
  )
