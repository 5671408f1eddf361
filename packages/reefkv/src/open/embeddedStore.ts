/** Opens the store of an embedded database. Import this file lazily, so that a program which only connects loads no store. */
import type { OnEvent } from "@reefkv/database"
import { type EmbeddedOptions, openStore } from "@reefkv/embedded"

/** Reports the store's warnings as events. Without a listener of the program, some stay in the store's log on stderr. */
export const openEmbeddedStore = (
  options: EmbeddedOptions,
  onEvent: OnEvent,
  { hasBackup, hasListener }: { readonly hasBackup: boolean; readonly hasListener: boolean }
): ReturnType<typeof openStore> =>
  openStore(
    {
      ...options,
      onDamage: (message) => onEvent({ type: "damaged", message }),
      onWatchWarning: (message) => onEvent({ type: "watch-waits", message }),
      ...(hasListener && { onStoreWarning: (message: string) => onEvent({ type: "store-warning", message }) }),
      onClockWarning: (message) => onEvent({ type: "clock-set", message })
    },
    { hasBackup, onUpgrade: ({ message, percent }) => onEvent({ type: "upgrade-progress", message, percent }) }
  )
