/**
 * Defines the flags of `sql`. The implementation is imported lazily, so that other commands start without loading it.
 */

import { expandHome } from "@reefkv/base"
import { textFlag } from "@reefkv/node"
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { failureOf } from "../rowFiles/common.ts"

export const sql = Command.make(
  "sql",
  {
    query: Argument.String("query").pipe(
      Argument.withDescription(
        "One SELECT in SQLite's dialect. In the prompt it needs no quotes if it follows the flags"
      ),
      Argument.optional
    ),
    format: Flag.Literals("format", ["table", "jsonl", "csv"]).pipe(
      Flag.withDescription("The format of the result. The default is table, or jsonl with --json"),
      Flag.optional
    ),
    definition: textFlag("definition").pipe(
      Flag.withDescription(
        "A module of your program that exports collections, for their defaults and migrations. ctl imports the module, which runs its code"
      ),
      Flag.optional
    ),
    out: textFlag("out").pipe(
      Flag.withDescription("Instead of running a query, save the collections as a new SQLite file"),
      Flag.filter(
        (path) => path !== "" && path !== "-",
        () => "the path of a file"
      ),
      Flag.map(expandHome),
      Flag.optional
    ),
    collections: textFlag("collection").pipe(
      Flag.withDescription("With --out, save only this collection. Repeat the flag for several"),
      Flag.atLeast(0)
    )
  },
  Effect.fnUntraced(function* (flags) {
    const { runSql } = yield* Effect.tryPromise({ try: () => import("../sql/runSql.ts"), catch: failureOf })
    yield* runSql(flags)
  })
).pipe(
  Command.withDescription("Run a SQL query on a snapshot of the collections, or save that snapshot as a SQLite file"),
  Command.withExamples([
    {
      command: 'ctl --data app.db sql "select state, count(*) from orders group by state"',
      description: "Count the orders in each state"
    },
    { command: "ctl --data app.db sql --out app.sqlite", description: "Save all collections for the sqlite3 shell" }
  ])
)
