/** `db.backupStatus()` where another process runs the writer. Every `open` loads this file, so the work is imported on first use. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import type { NetworkClientOptions } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/client/embedded"
import type { OnEvent } from "../common/events.ts"
import type { BackupStatus } from "./BackupOptions.ts"

export type ReadBackupStatus = () => Promise<BackupStatus | undefined>

/** The folder is that of `reportFiles.ts` in the package `backup`. */
const hasBackupReports = (directory: string): boolean => existsSync(join(directory, "scheduler", "backups"))

export const isOwner = ({ embedded }: { readonly embedded: EmbeddedStore }): boolean => embedded.isOwner?.() === true

const directoryReader =
  (directory: string, store: { readonly embedded: EmbeddedStore }): ReadBackupStatus =>
  async () =>
    hasBackupReports(directory)
      ? (await import("./readDirectoryStatus.ts")).readDirectoryStatus(directory, isOwner(store))
      : undefined

export const clusterReader = (options: Pick<NetworkClientOptions, "endpoints" | "tls" | "token">): ReadBackupStatus => {
  let read: ReadBackupStatus | undefined
  return async () => {
    read ??= await (await import("./clusterStatusReader.ts")).clusterStatusReader(options)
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

/** For `open` without the option. If the directory has a continuous backup, the program learns when that stands still. */
export const withoutBackup = async <Store extends { readonly embedded: EmbeddedStore; close(): Promise<void> }>(
  store: Store,
  directory: string | undefined,
  onEvent: OnEvent
): Promise<{ readonly store: Store; readonly backupStatus?: ReadBackupStatus }> => {
  if (directory === undefined) return { store }
  const backupStatus = directoryReader(directory, store)
  return {
    store: hasBackupReports(directory) ? await withBackupEvents(store, backupStatus, onEvent) : store,
    backupStatus
  }
}
