/** `dashboard <directory>`: the collections of an embedded database in a browser. */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { KvError } from "@reefkv/client"
import { makeToolClient } from "@reefkv/client/internal/embedded"
import { expandHome } from "@reefkv/disk/internal"
import { serveDirectoryDashboard } from "@reefkv/server"
import type { DashboardOptions } from "@reefkv/server/dashboard"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { collectionsOver } from "./collections.ts"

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
      (port) => `expected 0 to 65535, found ${port}`
    )
  )
}

/** Only for one request: a page that stays open neither owns the directory nor keeps its old versions. */
const clientOf = Effect.fnUntraced(function* (directory: string) {
  if (!existsSync(join(directory, "store"))) {
    return yield* new KvError({
      reason: "refused",
      message: `${directory} is not the directory of an embedded database`
    })
  }
  return (yield* makeToolClient(directory)).txn
})

export const dashboardCommand = (files: DashboardOptions["files"]) =>
  Command.make(
    "dashboard",
    input,
    Effect.fnUntraced(function* ({ directory, port }) {
      const client = clientOf(resolve(directory))
      yield* Effect.scoped(client)
      const url = yield* serveDirectoryDashboard({ port, files, collections: collectionsOver(client) })
      yield* Console.log(`The collections of ${terminalLine(directory)} are at ${url}`)
      yield* Console.log("Every user of this machine can read them there. Ctrl-C ends it.")
      return yield* Effect.never
    }, Effect.scoped)
  ).pipe(Command.withDescription("Show the collections of an embedded database in a browser"))
