/** Opens the data of the cluster at `--pd` or of the directory at `--data`. */

import type { BackupEndpoint } from "@reefkv/backup"
import { connectData, passingRefusal } from "@reefkv/backup"
import { Effect, Option } from "effect"
import { refuseHalfRestored } from "./client.ts"
import { openDirectory } from "./directory.ts"
import { addressesIn } from "./PdApi.ts"
import { pdApi, root } from "./root.ts"
import { keyForm } from "./txnKeys.ts"

/** The backup package, imported lazily so that only the commands that need it load it. */
export const backups = Effect.promise(() => import("@reefkv/backup"))

const clusterAddress = Effect.gen(function* () {
  return { endpoints: addressesIn((yield* root).pd), form: yield* keyForm }
})

const clusterEndpoint = Effect.gen(function* () {
  const { BackupError, connectEndpoint } = yield* backups
  const api = yield* pdApi
  const endpoint: BackupEndpoint = {
    ...(yield* connectEndpoint(yield* clusterAddress)),
    // List the regions through the HTTP API, because it includes the estimated key counts that the progress bar needs.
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
  /** Allows a directory that does not exist yet. Commands that fill a directory set this. */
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
  if (Option.isNone(data)) return yield* connectData(yield* clusterAddress)
  const clients = yield* Effect.tap(openDirectory(data.value, options), refuseHalfRestored)
  return (yield* (yield* backups).embeddedEndpoint(clients, clients.embedded)).data
})

/** Runs a command that only reads. It also works on a cluster that refuses its clients because of its archive. */
export const evenIfRefused = Effect.fnUntraced(function* <A, E, R>(read: Effect.Effect<A, E, R>) {
  const { data, pd } = yield* root
  return yield* Option.isSome(data) ? read : passingRefusal(addressesIn(pd), read)
})
