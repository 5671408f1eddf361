/** `db.backup` and `db.restore`. It is imported by their first call. */
import { resolve } from "node:path"
import { backUp, embeddedEndpoint, restore } from "@reefkv/backup/internal"
import type { Kv } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/client/embedded"
import { checkOptions } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/parts"
import { Effect, type Scope } from "effect"
import { errorIn, KvError } from "./common/errors.ts"
import type { Backups } from "./Database.ts"

/** Regions at the same time. The store shares its thread with the program. */
const jobs = 2
const progressOf = () => ({ show: () => {}, end: () => {} })

const pathOf = (where: string, path: unknown): string => {
  if (typeof path === "string" && path !== "") return resolve(path)
  throw errorIn(where, `expected the path of a folder, this is ${path === "" ? "empty" : typeof path}`)
}

const run = <A>(where: string, work: Effect.Effect<A, KvError | Error, Scope.Scope>): Promise<A> =>
  runCall(
    Effect.mapError(Effect.scoped(work), (error) =>
      error instanceof KvError ? error : errorIn(where, error.message, "refused")
    )
  )

export const backupsOf = ({
  client: raw,
  embedded,
  txnClient: txn
}: Kv & { readonly embedded: EmbeddedStore }): Backups => {
  const site = embeddedEndpoint({ raw, txn }, embedded)
  return {
    backup: async (folder, options = {}) => {
      checkOptions("backup", options, ["since"])
      const since = options.since === undefined ? undefined : pathOf("backup: since", options.since)
      const work = backUp(site, { folder: pathOf("backup", folder), since, jobs, keepHours: 0, progressOf })
      const { bytes, items, timestamp } = await run("backup", work)
      return { keys: items, bytes, timestamp: BigInt(timestamp) }
    },
    restore: async (given, options = {}) => {
      checkOptions("restore", options, ["progressDir"])
      const folder = pathOf("restore", given)
      const progressDir = pathOf("restore: progressDir", options.progressDir ?? folder)
      const { keys } = await run("restore", restore(site, { folder, progressDir, jobs, progressOf }))
      return { keys }
    }
  }
}
