/**
 * `token`: creates a token that grants access to keys. It contacts the cluster only to look up the id of a keyspace.
 */

import { textFlag } from "@reefkv/node"
import { readPem, signToken } from "@reefkv/rpc"
import { messageOf, parseDuration, parseKeyRangeText, rangeTextWarning, terminalLine } from "@reefkv/wire"
import { Clock, Console, Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { pdApi, print, root } from "../root.ts"

const rangesMax = 256
/** Limits the lifetime so that the token's expiry time is a valid date. */
const secondsMax = 1_000_000 * 86_400

const secondsOf = (text: string): number => Math.floor((parseDuration(text) ?? 0) / 1_000)

const checkedRange = (text: string): string => {
  parseKeyRangeText(text)
  return text
}

const rangesFlag = (name: string, description: string) =>
  textFlag(name).pipe(
    Flag.withDescription(
      `${description}: a prefix, a range such as a..m, or .. for all keys. The flag can be repeated`
    ),
    Flag.mapTryCatch(checkedRange, messageOf),
    Flag.atMost(rangesMax)
  )

const namesFlag = (name: string, description: string) =>
  textFlag(name).pipe(Flag.withDescription(`${description}. The flag can be repeated`), Flag.atMost(rangesMax))

/** The flags for rights on named objects, keyed by the name that each right has in a token and in rights.toml. */
const byName = {
  "read-collections": namesFlag("read-collection", "Allow reading and watching this collection"),
  "write-collections": namesFlag("write-collection", "Allow reading and changing this collection and its indexes"),
  "read-queues": namesFlag("read-queue", "Allow reading the messages of this queue"),
  "write-queues": namesFlag("write-queue", "Allow sending, scheduling and consuming the messages of this queue"),
  "read-counters": namesFlag("read-counter", "Allow reading the counters whose key has this first part"),
  "write-counters": namesFlag("write-counter", "Allow adding to the counters whose key has this first part"),
  locks: namesFlag("lock", "Allow taking the locks whose key has this first part")
}

export const token = Command.make(
  "token",
  {
    name: Argument.String("name").pipe(Argument.withDescription("The name of the client. Error messages show it")),
    signWith: textFlag("sign-with").pipe(
      Flag.withDescription("The private key that signs the token: the file token-key.pem, which `ctl certs` creates")
    ),
    read: rangesFlag("read", "Allow reading these keys"),
    write: rangesFlag("write", "Allow reading and writing these keys"),
    named: byName,
    admin: switchFlag("admin", "Allow everything: access to all keys, and all actions of ctl and the dashboard"),
    expires: textFlag("expires").pipe(
      Flag.withDescription("How long the token is valid, such as 15m, 12h or 30d"),
      Flag.withDefault("30d"),
      Flag.filter(
        (text) => secondsOf(text) > 0 && secondsOf(text) <= secondsMax,
        () => "a time such as 15m, 12h or 30d"
      )
    )
  },
  Effect.fnUntraced(function* ({ admin, expires, name, named, read, signWith, write }) {
    const { keyspace } = yield* root
    // Omit empty lists, because servers of earlier releases reject a token with an unknown list even if it is empty.
    const lists = Object.entries({ read, write, ...named }).filter(([, list]) => list.length > 0)
    if (!admin && lists.length === 0) {
      const message =
        "the token would allow nothing: give --read, --write or --admin, or a name as with --write-collection"
      return yield* new CtlError({ message })
    }
    for (const warning of [...read, ...write].flatMap((range) => rangeTextWarning(range) ?? [])) {
      yield* Console.error(`warning: ${terminalLine(warning)}`)
    }
    const rights = {
      ...Object.fromEntries(lists),
      ...(admin ? { admin } : {}),
      ...(Option.isNone(keyspace) ? {} : { keyspace: yield* (yield* pdApi).keyspace(keyspace.value) })
    }
    const exp = Math.floor((yield* Clock.currentTimeMillis) / 1_000) + secondsOf(expires)
    const pem = yield* Effect.try({
      try: () => readPem(signWith),
      catch: (error) => new CtlError({ message: `--sign-with ${messageOf(error)}` })
    })
    const signed = yield* Effect.try({
      try: () => signToken(pem, { sub: name, exp, rights }),
      catch: (error) => new CtlError({ message: `--sign-with ${signWith}: ${messageOf(error)}` })
    })
    yield* print({ name, expires: new Date(exp * 1_000).toISOString(), rights, token: signed }, () => signed)
  })
).pipe(
  Command.withDescription("Create a token that gives a client access to some keys, collections or queues"),
  Command.withExamples([
    {
      command: "ctl token shop --sign-with token-key.pem --write shop/ --read prices/",
      description: "Create a token for a program whose keys begin with shop/"
    },
    {
      command: "ctl token shop --sign-with token-key.pem --write-collection users --write-queue mail",
      description: "Create a token for a program that uses a collection and a queue"
    }
  ])
)
