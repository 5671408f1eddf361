/** `dashboard <directory>`: the collections of an embedded database in a browser. */

import { randomBytes } from "node:crypto"
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { expandHome } from "@reefkv/base"
import { guardRestores, KvError } from "@reefkv/client"
import { makeToolClient } from "@reefkv/embedded"
import type { DashboardOptions, QueueChange } from "@reefkv/server"
import { serveDirectoryDashboard } from "@reefkv/server"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { changeQueue } from "../queues/changeQueue.ts"
import { noteToolWrite } from "../runtime/noteToolWrite.ts"
import { refuseVariables, securityVariables } from "../settings/variables.ts"
import { collectionsOver } from "./collections.ts"

const keyBytes = 16

const input = {
  directory: Argument.String("directory").pipe(
    Argument.withDescription("The directory that the program gives to open(). The program may be running"),
    Argument.map(expandHome)
  ),
  port: Flag.Int("port").pipe(
    Flag.withDescription("The port to listen on, at 127.0.0.1. 0 chooses a free port"),
    Flag.withDefault(0),
    Flag.filter(
      (port) => port >= 0 && port <= 65_535,
      (port) => `expected 0 to 65535, got ${port}`
    )
  )
}

/**
 * Opens the database for a single request. A browser page that stays open thus neither owns the directory nor holds
 * back its GC.
 */
const clientsOf = Effect.fnUntraced(function* (directory: string) {
  if (!existsSync(join(directory, "store"))) {
    return yield* new KvError({
      reason: "refused",
      message: `${directory} is not the directory of an embedded database`
    })
  }
  return yield* Effect.tap(makeToolClient(directory), (clients) => guardRestores(clients))
})

export const dashboardCommand = (files: DashboardOptions["files"]) =>
  Command.make(
    "dashboard",
    input,
    Effect.fnUntraced(function* ({ directory, port }) {
      yield* refuseVariables(
        securityVariables,
        "`reefkv dashboard` has no TLS. It listens on 127.0.0.1, and needs the key that it prints"
      )
      const clients = clientsOf(resolve(directory))
      yield* Effect.scoped(clients)
      const collections = {
        ...collectionsOver(Effect.map(clients, ({ txn }) => txn)),
        changeQueue: Effect.fnUntraced(function* (change: QueueChange) {
          const target = { clients: yield* clients, isEmbedded: true }
          yield* noteToolWrite("dashboard", directory)
          return yield* changeQueue(target, change)
        }, Effect.scoped)
      }
      const key = randomBytes(keyBytes).toString("hex")
      const url = yield* serveDirectoryDashboard({ port, files, collections, key })
      yield* Console.log(`The collections of ${terminalLine(directory)} are at ${url}`)
      yield* Console.log("Keep the key in that address secret. Ctrl-C stops the dashboard.")
      return yield* Effect.never
    }, Effect.scoped)
  ).pipe(Command.withDescription("Show the collections of an embedded database in a browser"))
