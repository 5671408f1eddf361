/**
 * `open`: an embedded store, without Effect. The store's code is imported by the first call, so a program that only
 * uses `connect` does not load it.
 */

import { resolve } from "node:path"
import type { EmbeddedOptions, EmbeddedStore } from "@reefkv/embedded/internal"
import { invalidArgument } from "@reefkv/network-client/internal"
import { shownType } from "@reefkv/wire/internal"
import { checkOptions } from "./checkOptions.ts"
import { type Kv, makeKv, openClients } from "./Kv.ts"
import { optionNames } from "./optionNames.ts"
import { withOrderedWrites } from "./orderedWrites.ts"
import { checkSurplus } from "./surplusArguments.ts"

/**
 * `open()` opens a store in memory, `open("some/directory")` one with SQLite files in that directory, which other
 * processes can open too. Rejects with a KvError if the store cannot be opened.
 */
export const open = async (
  ...args: [directoryOrOptions?: string | EmbeddedOptions]
): Promise<Kv & { readonly embedded: EmbeddedStore }> => {
  checkSurplus("open", 1, args.slice(1))
  // An undefined argument counts as an empty directory, which is refused.
  const directoryOrOptions = args.length === 0 ? {} : (args[0] ?? "")
  const options = typeof directoryOrOptions === "string" ? { directory: directoryOrOptions } : directoryOrOptions
  return withOrderedWrites(await openStore(options), options.timeoutMs)
}

/** Like `open`, but without a write queue. Used by a database, which orders the writes itself. */
export const openStore = async (options: EmbeddedOptions): Promise<Kv & { readonly embedded: EmbeddedStore }> => {
  checkOptions("open", options, optionNames.open)
  if (options.directory !== undefined && typeof options.directory !== "string") {
    throw invalidArgument(`open: directory must be a string, got ${shownType(options.directory)}`)
  }
  // Make the path absolute now, because engines open more files later, when the program may have changed its working
  // directory.
  const absolute = options.directory ? { ...options, directory: resolve(options.directory) } : options
  const { makeEmbeddedClient } = await import("@reefkv/embedded/internal")
  const { clients, close } = await openClients(makeEmbeddedClient(absolute))
  return { ...makeKv(clients, close), embedded: clients.embedded }
}
