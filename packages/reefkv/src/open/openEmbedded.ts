/** Opens a database whose store runs in this process, in a directory or in memory. */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { planOfOption, runCall } from "@reefkv/client"
import type { Database, OnEvent } from "@reefkv/database"
import { embeddedLeaseMs, errorIn, makeDatabase, makeRealClock } from "@reefkv/database"
import { withoutBackup } from "../backup/statusReaders.ts"
import { checkHalfRestored } from "./checkHalfRestored.ts"
import { guardStore } from "./guardStore.ts"
import { inMemory, type OpenOptions } from "./OpenOptions.ts"

const ownerAnswerMs = 2_000

export const openEmbedded = async (options: OpenOptions, onEvent: OnEvent): Promise<Database> => {
  const {
    backup,
    cluster: _cluster,
    directory,
    engine,
    mustExist: _mustExist,
    onEvent: listener,
    slowMs,
    ...others
  } = options
  if (directory === inMemory) refuseDirectoryOfThatName()
  const hasFiles = directory !== undefined && directory !== inMemory
  const storeOptions = hasFiles ? { ...others, directory } : others
  const path = hasFiles && directory ? resolve(directory) : undefined
  const plan = await runCall(planOfOption(options.memory, hasFiles))
  const openAlone = async () => {
    const { openEmbeddedStore } = await import("./embeddedStore.ts")
    return openEmbeddedStore({ ...storeOptions, ...(engine === undefined ? {} : { engine }) }, onEvent, {
      hasBackup: backup !== undefined,
      hasListener: !!listener
    })
  }
  const loadBackup = () => import("../backup/openWithBackup.ts")
  const { store, ...ofBackup } =
    backup === undefined
      ? await withoutBackup(await openAlone(), path, onEvent)
      : await (await loadBackup()).openWithBackup(backup, path, openAlone, onEvent, plan, engine)
  if (hasFiles) await checkHalfRestored(store, onEvent)
  await guardStore(store, ownerAnswerMs)
  const clock = makeRealClock()
  return makeDatabase(store, {
    embedded: {
      directory: path,
      advanceClock: (ms) => {
        if (!store.embedded.advanceClock(ms)) return false
        clock.advance(ms)
        return true
      }
    },
    leaseMs: embeddedLeaseMs,
    batchShare: plan.batchShare,
    timeoutMs: options.timeoutMs,
    slowMs,
    isEmbedded: directory !== undefined,
    onEvent,
    newest: store.txnClient.newest,
    peekTime: store.embedded.peekTime,
    clock,
    ...ofBackup,
    backups: async (closing) => (await import("../backup/backups.ts")).embeddedBackups(store, closing)
  })
}

/** A database in memory must not hide the data in a directory that is named ":memory:". */
const refuseDirectoryOfThatName = (): void => {
  if (!existsSync(join(inMemory, "store"))) return
  const advice = `Open it as "./${inMemory}", or rename it to get a database in memory`
  throw errorIn("open", `the directory ${resolve(inMemory)} has a database. ${advice}`)
}
