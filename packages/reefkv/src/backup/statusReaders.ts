/**
 * Implements `db.backupStatus()` for a backup whose writer runs in another process. Every `open` loads this file, so it
 * imports the heavier code only on first use.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import type { NetworkClientOptions, PdClient } from "@reefkv/client"
import type { BackupStatus, CatchUp, OnEvent } from "@reefkv/database"
import type { EmbeddedStore } from "@reefkv/embedded"

export type ReadBackupStatus = () => Promise<BackupStatus | undefined>

/**
 * Whether the directory has had a continuous backup. The folder's name must match `reportFiles.ts` in the package
 * `backup`.
 */
const hasBackupReports = (directory: string): boolean => existsSync(join(directory, "scheduler", "backups"))

const ownsWithoutWriter = (embedded: EmbeddedStore): boolean => {
  const slot = embedded.backupSlot?.()
  return slot !== undefined && slot.answer === undefined
}

export const clusterReader = (
  options: Pick<NetworkClientOptions, "endpoints" | "keyspace" | "tls" | "token">,
  pd?: PdClient
): ReadBackupStatus => {
  let read: ReadBackupStatus | undefined
  return async () => {
    read ??= await (await import("./clusterStatusReader.ts")).clusterStatusReader(options, pd)
    return read()
  }
}

/** Sends the events of the backup to `onEvent` until the store is closed. */
export const withBackupEvents = async <Store extends { close(): Promise<void> }>(
  store: Store,
  read: ReadBackupStatus,
  onEvent: OnEvent
): Promise<Store> => {
  const stop = await (await import("./watchBackup.ts")).watchBackup(read, onEvent)
  const close = (): Promise<void> => {
    stop()
    return store.close()
  }
  return { ...store, close, [Symbol.asyncDispose]: close }
}

/**
 * Wraps a store that was opened without the option `backup`. If the directory has a continuous backup, the program gets
 * an event when that backup stalls.
 */
export const withoutBackup = async <Store extends { readonly embedded: EmbeddedStore; close(): Promise<void> }>(
  store: Store,
  directory: string | undefined,
  onEvent: OnEvent
): Promise<{
  readonly store: Store
  readonly backupStatus?: ReadBackupStatus
  readonly catchUp?: CatchUp
  readonly isStandby?: () => boolean
}> => {
  if (directory === undefined) return { store }
  const read = async (isClosing: boolean) =>
    hasBackupReports(directory)
      ? (await import("./readDirectoryStatus.ts")).readDirectoryStatus(directory, {
          isClosing,
          hasNoWriter: ownsWithoutWriter(store.embedded)
        })
      : undefined
  const backupStatus = () => read(false)
  const watched = hasBackupReports(directory) ? await withBackupEvents(store, backupStatus, onEvent) : store
  const tellFailure = (error: unknown) => onEvent({ type: "failed", work: "saving the status of the backup", error })
  let closing: Promise<void> | undefined
  // Check the status once more when closing. The backup may have begun after this `open`, and its last writer may have
  // closed since the last check.
  const close = (): Promise<void> => {
    closing ??= Promise.all([watched.close(), read(true).catch(tellFailure)]).then(() => {})
    return closing
  }
  // A guest may need to catch up even without the option, because the directory's owner may be a durable standby.
  const catchUp: CatchUp = {
    isNeeded: () => store.embedded.backupSlot?.() === undefined && hasBackupReports(directory),
    run: async (signal, onProblem) => {
      const { askOwnerToCatchUp, catchUpUntilDone } = await import("./catchUpRuns.ts")
      return catchUpUntilDone(askOwnerToCatchUp(store.embedded))(signal, onProblem)
    },
    archive: "the archive of the directory's owner"
  }
  const { gate } = store.embedded
  // A directory that refuses writes leaves the cleanup of expired rows to the archive's holder, like a standby.
  const standby = hasBackupReports(directory) && { isStandby: () => gate.lacksBackup }
  return { store: { ...store, close, [Symbol.asyncDispose]: close }, backupStatus, catchUp, ...standby }
}
