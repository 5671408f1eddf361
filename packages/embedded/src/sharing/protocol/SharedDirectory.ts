/**
 * An open directory that all `open` calls of one thread share, whether the thread is the directory's owner or a guest.
 */
import type { Effect } from "effect"
import type { HostedPart, HostOptions } from "../../host/Host.ts"
import type { StorePart } from "../../inProcess/StorePart.ts"

export interface DirectoryOptions extends HostOptions {
  readonly directory: string
  /** Returns the longest `historyMs` that this process has set explicitly, or undefined if it has set none. */
  readonly givenHistoryMs: () => number | undefined
  /** True if this thread has the directory open with the option `backup`. It then never yields the directory. */
  readonly hasBackup: () => boolean
}

export interface SharedDirectory {
  readonly parts: ReadonlyArray<StorePart>
  /** Returns this thread's current role, or undefined while the directory has no owner. */
  readonly access: () =>
    | { readonly role: "guest" }
    | { readonly role: "owner"; readonly parts: ReadonlyArray<HostedPart> }
    | undefined
  /**
   * Call this when a user's `historyMs` has changed. `isOpening` is true if the user has just opened the directory with
   * that option.
   */
  readonly onHistory: (isOpening: boolean) => void
  /** Waits while this thread closes its store to yield the directory. Absent if it cannot yield. */
  readonly afterYield?: Effect.Effect<void>
}
