/** `queues` and the subcommands of `queue`: inspect and manage the queues that programs use. */

import { holdInScope, plural } from "@reefkv/backup"
import {
  backlogOf,
  backlogOfGroup,
  deadLettersWith,
  jsonOf,
  messagesIn,
  queueNames,
  type StoredMessage,
  shown,
  sourceLine,
  statusOfQueue,
  timeText
} from "@reefkv/database"
import { changeQueue, textFlag } from "@reefkv/node"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Option, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { txnClient } from "../client.ts"
import { clientsForWrite } from "../clientsForWrite.ts"
import { confirm } from "../confirm.ts"
import { countFlag, switchFlag } from "../flags.ts"
import { ageText, countText, detailLines } from "../queueLines.ts"
import { print, printData, printJson, root } from "../root.ts"
import { table } from "../table.ts"
import { refuseGiven, usageError } from "../unusedFlags.ts"

const listLimit = 20
const valueCharsMax = 2_000
const states = ["waiting", "delayed", "running", "dead"] as const

const name = Argument.String("queue").pipe(Argument.withDescription("The name of the queue"))
const id = Argument.String("id").pipe(Argument.withDescription("The id of a dead letter"), Argument.optional)

export const queues = Command.make(
  "queues",
  {
    names: Argument.String("queue").pipe(
      Argument.withDescription("Show only these queues. Without a name, the client needs the right to read all keys"),
      Argument.variadic()
    )
  },
  Effect.fnUntraced(function* ({ names }) {
    const reads = (yield* txnClient).snapshot()
    yield* holdInScope(reads)
    const found = yield* Effect.forEach(names.length > 0 ? names : yield* queueNames(reads), (name) =>
      Effect.map(statusOfQueue(reads, name), (status) => ({ name, ...status }))
    )
    const lines = found.map(({ counts, isOldestPartial, name, oldestWaitingMs, paused }) => [
      name,
      paused ? "paused" : "active",
      ...states.map((state) => countText(counts[state])),
      counts.waiting.count === 0 ? "" : `${isOldestPartial ? "at least " : ""}${ageText(oldestWaitingMs)}`
    ])
    const numbers = [...states, "oldest waiting"]
    yield* print(found, () =>
      found.length === 0
        ? "there are no queues"
        : [table(["name", "state", ...numbers], lines, new Set(numbers)), ...found.flatMap(detailLines)].join("\n")
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "List the queues, with their counts, the age of the oldest waiting message, their retries and their held groups"
  )
)

const messageJson = (message: StoredMessage) => {
  const { attempts, causes, error, failedMs, group, id, priority, sentMs, stack, value } = message
  const times = { sentAt: timeText(sentMs), failedAt: timeText(failedMs) }
  const course = { dueAt: timeText(message.dueMs), startedAt: timeText(message.startedMs), process: message.process }
  return { id, ...times, ...course, priority, group, attempts, error, stack, causes, value: jsonOf(value) }
}

/**
 * Formats a labelled field. Continuation lines are indented, so that an error text cannot be mistaken for a field or
 * another message.
 */
const field = (label: string, text: string | undefined): ReadonlyArray<string> =>
  text?.split(/\r?\n/).map((line, at) => `${(at === 0 ? label : "").padEnd(10)}${terminalLine(line)}`) ?? []

const messageText = (message: StoredMessage): string => {
  const { attempts, causes, error, failedMs, group, id, isDamaged, priority, sentMs, stack, value } = message
  return [
    ...field("id", terminalLine(id)),
    ...field("sent", timeText(sentMs)),
    ...field("due", message.state === "running" ? undefined : timeText(message.dueMs)),
    ...field("started", timeText(message.startedMs)),
    ...field("process", message.process),
    ...field("failed", timeText(failedMs)),
    ...field("priority", priority === 0 ? undefined : String(priority)),
    ...field("group", group),
    ...field("attempts", String(attempts)),
    ...field(isDamaged ? "damaged" : "value", sourceLine(value, valueCharsMax)),
    ...field("error", stack ?? error),
    ...causes.flatMap((cause) => field("cause", cause))
  ].join("\n")
}

/** Prints up to `limit` messages. Returns true if there was at least one message. */
const printMessages = Effect.fnUntraced(function* <E>(
  messages: Stream.Stream<StoredMessage, E>,
  limit: number,
  noun: string
) {
  const { json } = yield* root
  let seen = 0
  yield* Stream.runForEach(Stream.take(messages, limit + 1), (message) => {
    if (++seen > limit) return Console.error(`note: there are more ${noun}; raise --limit`)
    return json
      ? printJson(JSON.stringify(messageJson(message)))
      : printData(`${seen > 1 ? "\n" : ""}${messageText(message)}`)
  })
  return seen > 0
})

const listOf = <State extends "waiting" | "delayed" | "running">(state: State, description: string) =>
  Command.make(
    state,
    {
      name,
      limit: countFlag("limit", 0).pipe(
        Flag.withDescription("Print at most this many messages"),
        Flag.withDefault(listLimit)
      )
    },
    Effect.fnUntraced(function* ({ limit, name }) {
      const reads = (yield* txnClient).snapshot()
      yield* holdInScope(reads)
      const messages = Stream.filter(messagesIn(reads, name, state), (message) => message.state === state)
      const hasAny = yield* printMessages(messages, limit, `${state} messages`)
      if (!hasAny && !(yield* root).json) yield* printData(`there are no ${state} messages`)
    }, Effect.scoped)
  ).pipe(Command.withDescription(description))

const dead = Command.make(
  "dead",
  {
    name,
    id,
    limit: countFlag("limit", 0).pipe(
      Flag.withDescription("Print at most this many dead letters"),
      Flag.withDefault(listLimit)
    ),
    reverse: switchFlag("reverse", "Begin with the dead letter that was sent last")
  },
  Effect.fnUntraced(function* ({ id, limit, name, reverse }) {
    const { json } = yield* root
    const reads = (yield* txnClient).snapshot()
    yield* holdInScope(reads)
    const letters = Option.isSome(id)
      ? deadLettersWith(reads, name, id.value, { reverse })
      : messagesIn(reads, name, "dead", { reverse })
    if (yield* printMessages(letters, limit, "dead letters")) return
    if (Option.isNone(id)) return yield* json ? Effect.void : printData("there are no dead letters")
    return yield* new CtlError({ message: `there is no dead letter ${shown(id.value)} in ${name}` })
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Print dead letters with their stacks, causes and times. With --json, each line is one JSON object"
  )
)

const change = Effect.fnUntraced(function* (asked: Parameters<typeof changeQueue>[1]) {
  const { data } = yield* root
  const target = { clients: yield* clientsForWrite, isEmbedded: Option.isSome(data) }
  const changed = yield* changeQueue(target, asked)
  yield* print(changed, () => terminalLine(changed.text))
}, Effect.scoped)

const pause = Command.make("pause", { name }, ({ name }) => change({ action: "pause", queue: name })).pipe(
  Command.withDescription("Stop all consumers from taking messages. Running jobs finish, and programs can still send")
)

const resume = Command.make("resume", { name }, ({ name }) => change({ action: "resume", queue: name })).pipe(
  Command.withDescription("Let consumers take messages again")
)

const countBacklog = Effect.fnUntraced(function* (queue: string, group: string | undefined, delayed: boolean) {
  const reads = (yield* txnClient).snapshot()
  yield* holdInScope(reads)
  return group === undefined
    ? { action: "purge" as const, ...(yield* backlogOf(reads, queue, delayed ? "delayed" : "waiting")) }
    : {
        action: "purgeGroup" as const,
        ...(yield* backlogOfGroup(reads, queue, group, delayed ? "delayed" : undefined))
      }
}, Effect.scoped)

const confirmedCount = countFlag("count", 0).pipe(
  Flag.withDescription("Skip the confirmation. Nothing is deleted if there are more messages than this"),
  Flag.optional
)

/** Fails unless the user agrees to delete `count` messages, with `--count` or on the terminal. `found` describes them. */
const confirmDeletion = Effect.fnUntraced(function* (
  found: string,
  count: number,
  allowed: Option.Option<number>,
  verb: string
) {
  if (count <= Option.getOrElse(allowed, () => 0)) return
  const answer = Option.isSome(allowed) ? undefined : yield* confirm(`${found}. ${verb}? This cannot be undone.`)
  if (answer === false) return yield* new CtlError({ message: "nothing was deleted" })
  if (answer === undefined) return yield* usageError(`${found}, and nothing was deleted. Confirm with --count ${count}`)
})

const purge = Command.make(
  "purge",
  {
    name,
    delayed: switchFlag("delayed", "Delete the delayed messages instead, including those that wait for a retry"),
    group: textFlag("group").pipe(
      Flag.withDescription(
        "Delete only the messages of this group: both waiting and delayed messages, or only delayed messages with --delayed"
      ),
      Flag.optional
    ),
    count: confirmedCount
  },
  Effect.fnUntraced(function* ({ count, delayed, group, name }) {
    const backlog = yield* countBacklog(name, Option.getOrUndefined(group), delayed)
    const owner = backlog.action === "purge" ? shown(name) : `the group ${shown(backlog.group)} of ${shown(name)}`
    const found = terminalLine(
      `${owner} has ${plural(backlog.count, `${backlog.state ?? "waiting or delayed"} message`)}`
    )
    yield* confirmDeletion(found, backlog.count, count, "Purge")
    yield* change(backlog)
  })
).pipe(
  Command.withDescription(
    "Delete the waiting messages, or the messages of one group, after a confirmation. Running jobs and messages that are sent later are kept"
  )
)

const runNow = Command.make(
  "run-now",
  { name, id: Argument.String("id").pipe(Argument.withDescription("The id of a delayed message")) },
  ({ id, name }) => change({ action: "runNow", queue: name, id })
).pipe(Command.withDescription("Make a delayed message due now, even if it is waiting for a retry"))

const cancel = Command.make(
  "cancel",
  { name, id: Argument.String("id").pipe(Argument.withDescription("The id of a waiting or delayed message")) },
  ({ id, name }) => change({ action: "cancel", queue: name, id })
).pipe(
  Command.withDescription("Delete one message that is not running. If the message blocks a group, the group continues")
)

const letterFlags = { name, id, all: switchFlag("all", "Apply the command to all dead letters of the queue") }
const whichLetter = "If several dead letters have the same id, the one that was sent first is chosen"

const changeLetters = Effect.fnUntraced(function* (
  action: "resend" | "discard",
  { all, id, name: queue }: { readonly all: boolean; readonly id: Option.Option<string>; readonly name: string }
) {
  if (all === Option.isSome(id)) {
    return yield* new CtlError({ message: "give either the id of a dead letter or --all", exitCode: 2 })
  }
  yield* change(Option.isSome(id) ? { action, queue, id: id.value } : { action: `${action}All`, queue })
})

const resend = Command.make("resend", letterFlags, (flags) => changeLetters("resend", flags)).pipe(
  Command.withDescription(`Send a dead letter again, and reset its count of attempts. ${whichLetter}`)
)

const countLetters = Effect.fnUntraced(function* (queue: string) {
  const reads = (yield* txnClient).snapshot()
  yield* holdInScope(reads)
  return yield* Stream.runCount(messagesIn(reads, queue, "dead"))
}, Effect.scoped)

const confirmDiscard = Effect.fnUntraced(function* (queue: string, allowed: Option.Option<number>) {
  const ask = (count: number, most: Option.Option<number>) =>
    confirmDeletion(terminalLine(`${shown(queue)} has ${plural(count, "dead letter")}`), count, most, "Discard")
  const count = yield* countLetters(queue)
  yield* ask(count, allowed)
  // Count again, because more jobs may have failed while the question was open.
  if (Option.isNone(allowed) && count > 0) yield* ask(yield* countLetters(queue), Option.some(count))
})

const discard = Command.make(
  "discard",
  {
    ...letterFlags,
    count: confirmedCount,
    group: textFlag("group").pipe(Flag.withDescription("Delete all dead letters of this group"), Flag.optional)
  },
  Effect.fnUntraced(function* ({ count, group, ...flags }) {
    if (!flags.all) yield* refuseGiven("needs --all", { "--count": count })
    else if (Option.isNone(group) && Option.isNone(flags.id)) yield* confirmDiscard(flags.name, count)
    if (Option.isNone(group)) return yield* changeLetters("discard", flags)
    if (flags.all || Option.isSome(flags.id)) {
      return yield* new CtlError({ message: "--group cannot be combined with an id or --all", exitCode: 2 })
    }
    yield* change({ action: "discardGroup", queue: flags.name, group: group.value })
  })
).pipe(Command.withDescription(`Delete a dead letter, or all of them after a confirmation. ${whichLetter}`))

export const queue = Command.make("queue").pipe(
  Command.withDescription("Pause, resume or purge a queue, and print or change its messages and dead letters"),
  Command.withExamples([
    { command: "ctl --data app.db queue dead mails", description: "Print why the jobs of mails have failed" },
    { command: "ctl queue resend mails --all", description: "Send all its dead letters again" }
  ]),
  Command.withSubcommands([
    listOf("waiting", "Print the messages that are due"),
    listOf("delayed", "Print the messages that are due later"),
    listOf("running", "Print the running jobs, with their processes and start times"),
    dead,
    pause,
    resume,
    purge,
    runNow,
    cancel,
    resend,
    discard
  ])
)
