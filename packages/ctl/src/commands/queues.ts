/** `queues`, and `queue dead | pause | resume | resend | discard`: operates the queues of programs. */
import { holdInScope } from "@reefkv/backup/internal/data"
import { shown } from "@reefkv/format"
import {
  type Count,
  deadLettersWith,
  jsonOf,
  messagesIn,
  queueNames,
  type StoredMessage,
  sourceLine,
  statusOfQueue,
  timeText
} from "@reefkv/format/internal/browse"
import { changeQueue, OpenQueueControl, type QueueChange } from "@reefkv/process/internal"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Option, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { txnClient } from "../client.ts"
import { clientsForWrite } from "../clientsForWrite.ts"
import { countFlag, switchFlag } from "../flags.ts"
import { print, printData, printJson, root } from "../root.ts"
import { table } from "../table.ts"

const lettersLimit = 20
const valueCharsMax = 2_000
const states = ["waiting", "delayed", "running", "dead"] as const

const name = Argument.String("queue").pipe(Argument.withDescription("The name of the queue"))
const id = Argument.String("id").pipe(Argument.withDescription("The id of a dead letter"), Argument.optional)

const countText = ({ count, isPartial }: Count): string => `${count.toLocaleString("en")}${isPartial ? "+" : ""}`

const ageText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`
}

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
      found.length === 0 ? "there are no queues" : table(["name", "state", ...numbers], lines, new Set(numbers))
    )
  }, Effect.scoped)
).pipe(Command.withDescription("List the queues, with their counts and the age of the oldest waiting message"))

const letterJson = (letter: StoredMessage) => {
  const { attempts, causes, error, failedMs, group, id, priority, sentMs, stack, value } = letter
  const times = { sentAt: timeText(sentMs), failedAt: timeText(failedMs) }
  return { id, ...times, priority, group, attempts, error, stack, causes, value: jsonOf(value) }
}

/** Each further line is indented, so that the text of an error cannot pass for a field or for another dead letter. */
const field = (label: string, text: string | undefined): ReadonlyArray<string> =>
  text?.split(/\r?\n/).map((line, at) => `${(at === 0 ? label : "").padEnd(10)}${terminalLine(line)}`) ?? []

const letterText = (letter: StoredMessage): string => {
  const { attempts, causes, error, failedMs, group, id, isDamaged, priority, sentMs, stack, value } = letter
  return [
    ...field("id", terminalLine(id)),
    ...field("sent", timeText(sentMs)),
    ...field("failed", timeText(failedMs)),
    ...field("priority", priority === 0 ? undefined : String(priority)),
    ...field("group", group),
    ...field("attempts", String(attempts)),
    ...field(isDamaged ? "damaged" : "value", sourceLine(value, valueCharsMax)),
    ...field("error", stack ?? error),
    ...causes.flatMap((cause) => field("cause", cause))
  ].join("\n")
}

const dead = Command.make(
  "dead",
  {
    name,
    id,
    limit: countFlag("limit", 0).pipe(
      Flag.withDescription("Print at most this many dead letters"),
      Flag.withDefault(lettersLimit)
    ),
    reverse: switchFlag("reverse", "Begin with the one that was sent last")
  },
  Effect.fnUntraced(function* ({ id, limit, name, reverse }) {
    const { json } = yield* root
    const reads = (yield* txnClient).snapshot()
    yield* holdInScope(reads)
    const letters = Option.isSome(id)
      ? deadLettersWith(reads, name, id.value, { reverse })
      : messagesIn(reads, name, "dead", { reverse })
    let seen = 0
    yield* Stream.runForEach(Stream.take(letters, limit + 1), (letter) => {
      if (++seen > limit) return Console.error("note: there are more dead letters; raise --limit")
      return json
        ? printJson(JSON.stringify(letterJson(letter)))
        : printData(`${seen > 1 ? "\n" : ""}${letterText(letter)}`)
    })
    if (seen > 0) return
    if (Option.isNone(id)) return yield* json ? Effect.void : printData("there are no dead letters")
    return yield* new CtlError({ message: `there is no dead letter ${shown(id.value)} in ${name}` })
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Print dead letters with their stacks, causes and times. With --json, each line is one JSON object"
  )
)

const change = Effect.fnUntraced(function* (asked: QueueChange) {
  const { data } = yield* root
  const target = { clients: yield* clientsForWrite, isEmbedded: Option.isSome(data), open: yield* OpenQueueControl }
  const changed = yield* changeQueue(target, asked)
  yield* print(changed, () => terminalLine(changed.text))
}, Effect.scoped)

const pause = Command.make("pause", { name }, ({ name }) => change({ action: "pause", queue: name })).pipe(
  Command.withDescription("Stop all consumers from taking messages. Running jobs finish, and programs can still send")
)

const resume = Command.make("resume", { name }, ({ name }) => change({ action: "resume", queue: name })).pipe(
  Command.withDescription("Let consumers take messages again")
)

const ofLetters = <Action extends "resend" | "discard">(action: Action, description: string) =>
  Command.make(
    action,
    { name, id, all: switchFlag("all", "Take all dead letters of the queue") },
    Effect.fnUntraced(function* ({ all, id, name: queue }) {
      if (all === Option.isSome(id)) {
        return yield* new CtlError({ message: "give either the id of a dead letter or --all", exitCode: 2 })
      }
      yield* change(Option.isSome(id) ? { action, queue, id: id.value } : { action: `${action}All`, queue })
    })
  ).pipe(Command.withDescription(`${description}. Of several with the same id, it takes the one that was sent first`))

export const queue = Command.make("queue").pipe(
  Command.withDescription("Pause or resume a queue, and print, resend or discard its dead letters"),
  Command.withExamples([
    { command: "ctl --data app.db queue dead mails", description: "Print why the jobs of mails have failed" },
    { command: "ctl queue resend mails --all", description: "Send all its dead letters again" }
  ]),
  Command.withSubcommands([
    dead,
    pause,
    resume,
    ofLetters("resend", "Send a dead letter again, with new attempts"),
    ofLetters("discard", "Delete a dead letter")
  ])
)
