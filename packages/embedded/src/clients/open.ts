/** Opens an embedded store, with promises or as a layer of Effect. */

import { resolve } from "node:path"
import type { Kv, Store } from "@reefkv/client"
import {
  checkOptions,
  checkSurplus,
  clientOptionNames,
  contextOf,
  invalidArgument,
  type KvError,
  makeKv,
  namesOf,
  openClients,
  type RawClient,
  type StoreClients,
  type TxnClient,
  withOrderedWrites,
  wrongOptions
} from "@reefkv/client"
import { shownType } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import { type Caller, type EmbeddedOptions, type EmbeddedStore, makeEmbeddedClient } from "./embeddedClient.ts"

const optionNames = namesOf<EmbeddedOptions>({
  directory: true,
  engine: true,
  historyMs: true,
  memory: true,
  mustExist: true,
  onDamage: true,
  onClockWarning: true,
  onStoreWarning: true,
  ...clientOptionNames
})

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
export const openStore = async (
  options: EmbeddedOptions,
  caller: Caller = {}
): Promise<Store & StoreClients & { readonly embedded: EmbeddedStore }> => {
  checkOptions("open", options, optionNames)
  if (options.directory !== undefined && typeof options.directory !== "string") {
    throw invalidArgument(`open: directory must be a string, got ${shownType(options.directory)}`)
  }
  // Make the path absolute now, because engines open more files later, when the program may have changed its working
  // directory.
  const absolute = options.directory ? { ...options, directory: resolve(options.directory) } : options
  const { clients, close } = await openClients(makeEmbeddedClient(absolute, caller))
  return { ...makeKv(clients, close), embedded: clients.embedded }
}

/** Provides the clients of an embedded store; it is closed with the layer. */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(opened(options), contextOf))

const opened = (options: EmbeddedOptions): ReturnType<typeof makeEmbeddedClient> =>
  wrongOptions("open", options, optionNames) ?? makeEmbeddedClient(options)
