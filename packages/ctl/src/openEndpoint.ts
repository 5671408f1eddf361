/** The data that the flags name: that of the cluster at `--pd`, or of the directory `--data`. */
import type { BackupEndpoint } from "@reefkv/backup/internal"
import { connectData } from "@reefkv/backup/internal/data"
import { Effect, Option } from "effect"
import { openDirectory } from "./directory.ts"
import { addressesIn } from "./PdApi.ts"
import { pdApi, root } from "./root.ts"
import { keyForm } from "./txnKeys.ts"

/** Only the commands that need this package load it. */
export const backups = Effect.promise(() => import("@reefkv/backup/internal"))

const clusterAddress = Effect.gen(function* () {
  return { endpoints: addressesIn((yield* root).pd), form: yield* keyForm }
})

const clusterEndpoint = Effect.gen(function* () {
  const { BackupError, connectEndpoint } = yield* backups
  const api = yield* pdApi
  const endpoint: BackupEndpoint = {
    ...(yield* connectEndpoint(yield* clusterAddress)),
    // The HTTP API has an estimate of the keys, for the progress bar.
    regions: Effect.mapBoth(api.regions, {
      onFailure: ({ message, reason }) => new BackupError({ message, ...(reason && { reason }) }),
      onSuccess: (regions) =>
        regions.map(({ approximate_keys = 0, end_key, start_key }) => ({
          bounds: { start: Buffer.from(start_key, "hex"), end: Buffer.from(end_key, "hex") },
          keys: approximate_keys
        }))
    })
  }
  return endpoint
})

interface Options {
  /** The command fills a directory, so it may be a new one. */
  readonly mayCreate?: boolean
}

export const directoryEndpoint = Effect.fnUntraced(function* (path: string, options: Options = {}) {
  const clients = yield* openDirectory(path, options)
  return yield* (yield* backups).embeddedEndpoint(clients, clients.embedded)
})

export const openEndpoint = Effect.fnUntraced(function* (options: Options = {}) {
  const { data } = yield* root
  return Option.isSome(data) ? yield* directoryEndpoint(data.value, options) : yield* clusterEndpoint
})

export const openData = Effect.fnUntraced(function* (options: Options = {}) {
  const { data } = yield* root
  if (Option.isSome(data)) return (yield* directoryEndpoint(data.value, options)).data
  return yield* connectData(yield* clusterAddress)
})
