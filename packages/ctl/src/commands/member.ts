/** `member list`, `member remove`, `member transfer-leader`, `member keep-alone`: the group of schedulers. */

import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { pdApi, print } from "../root.ts"
import { table } from "../table.ts"

const name = Argument.String("name").pipe(
  Argument.withDescription("The name of the scheduler, as `ctl member list` shows it")
)

const list = Command.make(
  "list",
  {},
  Effect.fnUntraced(function* () {
    const all = yield* (yield* pdApi).members
    yield* print(all, () =>
      table(
        ["NAME", "ADDRESS", "ROLE", "STATE"],
        all.map(({ health, name, role, url }) => [name, url, role, health ? "up" : "silent"])
      )
    )
  })
).pipe(Command.withDescription("List the schedulers and their leader"))

const remove = Command.make(
  "remove",
  { name },
  Effect.fnUntraced(function* ({ name }) {
    const api = yield* pdApi
    const before = yield* api.members
    yield* api.removeMember(name)
    const isThird =
      before.length === 3 && (yield* Effect.isSuccess(api.needsReefKv)) && before.some((one) => one.name === name)
    const note = isThird
      ? "\nOnly one of the two remaining schedulers votes. The cluster depends on that scheduler until a third one joins."
      : ""
    yield* print({ name, removed: true }, () => `${name} is removed${note}`)
  })
).pipe(
  Command.withDescription(
    "Remove a scheduler from its group, which ends its process. To remove a node, use remove-node"
  )
)

const transferLeader = Command.make(
  "transfer-leader",
  { name: Argument.optional(name) },
  Effect.fnUntraced(function* ({ name }) {
    const api = yield* pdApi
    yield* api.transferLeadership(Option.getOrUndefined(name))
    const leader = (yield* api.members).find(({ role }) => role === "leader")?.name
    yield* print({ leader }, () => `${leader} leads`)
  })
).pipe(
  Command.withDescription("Make the named scheduler the leader. Without a name, any other scheduler becomes the leader")
)

const keepAlone = Command.make(
  "keep-alone",
  {
    force: switchFlag("force", "Confirm that the other members are lost permanently")
  },
  Effect.fnUntraced(function* ({ force }) {
    if (!force) {
      return yield* new CtlError({
        message:
          "this permanently removes all other schedulers, and loses any writes that only they have. Make sure that they never start again with their data, then add --force"
      })
    }
    const text = yield* (yield* pdApi).keepMemberAlone
    yield* print({ text }, () => text)
  })
).pipe(
  Command.withDescription(
    "Make the scheduler at --pd the only member of its group. This is unsafe: use it only after a majority is lost"
  )
)

export const member = Command.make("member").pipe(
  Command.withDescription("List and change the group of schedulers"),
  Command.withSubcommands([list, remove, transferLeader, keepAlone])
)
