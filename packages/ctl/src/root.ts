/** The root command, with the flags and helpers that all commands share. */

import { expandHome } from "@reefkv/base"
import { Shell, textFlag } from "@reefkv/node"
import { terminalJson, terminalText } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { CtlError } from "./CtlError.ts"
import { tlsFlags, tokenFlag } from "./connections.ts"
import { switchFlag } from "./flags.ts"
import { addressesIn, makePdApi } from "./PdApi.ts"
import { pdHealth } from "./pdHealth.ts"
import { usualAddress } from "./unusedFlags.ts"

export const root = Command.make("ctl").pipe(
  Command.withDescription("Inspect and change a ReefKV cluster"),
  Command.withSharedFlags({
    pd: textFlag("pd", "REEFKV_PD").pipe(
      Flag.withDescription(
        "The address of a scheduler (PD) as host:port, or several separated by commas. The variable REEFKV_PD overrides the default"
      ),
      Flag.withDefault(usualAddress)
    ),
    data: textFlag("data").pipe(
      Flag.withDescription(
        "Use the embedded database in this directory instead of a cluster. Only the commands that read and write data accept it"
      ),
      Flag.map(expandHome),
      Flag.optional
    ),
    keyspace: textFlag("keyspace").pipe(
      Flag.withDescription("The keyspace to use in a cluster with API version v2. The default is the keyspace DEFAULT"),
      Flag.optional
    ),
    ...tlsFlags,
    token: tokenFlag,
    json: switchFlag("json", "Print JSON. Use this in scripts")
  })
)

export const pdApi = Effect.gen(function* () {
  const { data, pd } = yield* root
  if (Option.isNone(data)) return yield* makePdApi(pd)
  return yield* new CtlError({
    message:
      "this command is for a cluster; --data works with status, collections, rows, row, sql, queues, queue, backup, restore, compare, export, import, get, put, delete and scan",
    exitCode: 2
  })
})

/** The cluster's health report: problems, suggested actions and statistics. */
export const clusterHealth = Effect.gen(function* () {
  const api = yield* pdApi
  return (yield* api.ownHealth) ?? (yield* pdHealth(api, addressesIn((yield* root).pd)))
})

export const needsReefKv = Effect.flatMap(pdApi, (api) => api.needsReefKv)

/** Fetches a store by its id. Fails with the scheduler's message if the store is unknown. */
export const storeOf = (id: number) => Effect.flatMap(pdApi, (api) => api.store(id))

const printForTerminal = (text: string, escaped: (text: string) => string) =>
  Shell.use((shell) => shell.printLine(shell.isTerminal === true ? escaped(text) : text))

/**
 * Prints keys and values. Extra escaping is applied only on a terminal, because programs read this output from a pipe.
 */
export const printData = (text: string) => printForTerminal(text, terminalText)
export const printJson = (json: string) => printForTerminal(json, terminalJson)

/**
 * Prints `value` as JSON with `--json`, and otherwise the result of `text`. The text is always escaped, because a pipe
 * often leads to a pager.
 */
export const print = Effect.fnUntraced(function* (value: unknown, text: () => string) {
  const { json } = yield* root
  yield* json ? printJson(JSON.stringify(value, null, 2)) : printData(terminalText(text()))
})
