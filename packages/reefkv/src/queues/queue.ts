/**
 * Queues. The messages of a queue are the rows of a collection:
 *
 *   ["waiting", due, sent, number]   ── taken: due when the lease ends ─▶ done: deleted
 *                 ▲                                  │
 *                 ├── later, after an error or the end of the lease ──────┤
 *                 └── resend ── ["dead", 0, sent, number] ◀── after the last attempt
 *
 * `due` is a time in milliseconds, `sent` the timestamp of the transaction that has sent the message. consume.ts takes them.
 */

import { copyOf, decodeValue, msOf, noLimits, shown, textOf, valueLimits } from "@reefkv/format"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { type Collection, collection, unchecked } from "../collections/Collection.ts"
import type { Table } from "../collections/Table.ts"
import { type Duration, millisOf } from "../common/duration.ts"
import { CollectionError, errorIn, KvError } from "../common/errors.ts"
import { checkOptions } from "../common/options.ts"
import { type Migrations, upgraded } from "../schemas/upgraded.ts"
import { encoded, inTime, validated } from "../schemas/validated.ts"

export interface Message {
  readonly value: unknown
  /** How many migrations the value has behind it; absent if none. */
  readonly version?: number
  /** How often consumers have taken it. */
  readonly attempts: number
  /** Why the last attempt has failed. */
  readonly error?: string
}
export type MessageKey = [state: string, dueMs: number, sent: bigint, number: number]
export type Messages = Collection<MessageKey, Message, Message, never>
export type MessageTable = Table<MessageKey, Message, Message, never>

/** Made by `queue`, used by `in`. */
export interface Queue<Input, Output> {
  readonly name: string
  readonly schema: StandardSchemaV1<Input, Output>
  readonly migrations: Migrations
  readonly messages: Messages
}

export interface QueueOptions<Schema extends StandardSchemaV1> {
  /** A schema of zod, valibot, arktype, Effect or another library of the Standard Schema. `unchecked<T>()` takes any value. */
  readonly value: Schema
  /** As for a collection. For a consumer with fewer migrations than the sender, the message is a failed attempt. */
  readonly migrations?: Migrations
}

/** Defines a queue. Its name must not be that of a collection. */
export const queue = <Schema extends StandardSchemaV1>(
  name: string,
  options: QueueOptions<Schema>
): Queue<StandardSchemaV1.InferInput<Schema>, StandardSchemaV1.InferOutput<Schema>> => {
  checkOptions(`queue ${shown(name)}`, options, ["migrations", "value"])
  // Checks the name and the schema.
  const { migrations, schema } = collection(name, { ...options, key: [String] })
  const messages = collection(name, { key: [String, Number, BigInt, Number], value: unchecked<Message>() })
  // The value was checked when it was sent. A message that could not be written again would stop its queue.
  return {
    name,
    schema,
    migrations,
    messages: { ...messages, limits: { ...valueLimits, depthMax: noLimits.depthMax } }
  }
}

/** Tells queues from collections, for `in`. */
export const isQueue = (definition: unknown): definition is Queue<unknown, unknown> => {
  if (typeof definition === "object" && definition !== null) {
    if ("messages" in definition) return true
    if ("keyTypes" in definition) return false
  }
  const message = `in needs what collection() or queue() has returned, this is ${typeof definition}`
  throw new KvError({ reason: "invalid-argument", message })
}

export interface SendOptions {
  /** How long consumers do not see the message: `"10s"`. */
  readonly delay?: Duration
}

/** In a transaction the message is sent with its other writes, or not at all. */
export interface QueueSender<Input> {
  /** Returns the id of the message. */
  send(value: Input, options?: SendOptions): Promise<string>
}

/** The part of a transaction that queues need. */
export interface QueueTransaction {
  in(messages: Messages): MessageTable
  timestamp(): Promise<bigint>
}

/** Leaves room for the error of a failed attempt. */
const messageLimits = { ...valueLimits, bytesMax: valueLimits.bytesMax - 4_096 }

/** What a consumer gets: a copy, with migrations and defaults. */
export const messageValue = async <Output>(queue: Queue<unknown, Output>, message: Message): Promise<Output> =>
  upgraded(queue, copyOf(message.value), message.version ?? 0, () => ({ collection: queue.name })) as Output

/** Gives the messages of one transaction their order. */
let sentByProcess = 0

export const makeSender = <Input, Output>(
  { messages, migrations, name, schema }: Queue<Input, Output>,
  write: <A>(body: (tx: QueueTransaction) => Promise<A>) => Promise<A>
): QueueSender<Input> => ({
  send: async (value, options = {}) => {
    checkOptions(name, options, ["delay"])
    const delayMs = millisOf(`${name}: delay`, options.delay ?? "0s", 0)
    const number = sentByProcess++
    const details = { collection: name }
    const checked = await validated(
      schema,
      value,
      details,
      (output) => decodeValue(encoded(output, details, messageLimits)),
      (checking) => inTime(write, checking)
    )
    const message = { value: checked, attempts: 0, ...(migrations.length === 0 ? {} : { version: migrations.length }) }
    return write(async (tx) => {
      const sent = await tx.timestamp()
      await tx.in(messages).put(["waiting", msOf(sent) + delayMs, sent, number], message)
      return idOf(sent, number)
    })
  }
})

export const idOf = (sent: bigint, number: number): string => `${sent}-${number}`

const partsOf = (name: string, id: string): readonly [sent: bigint, number: number] => {
  const [, sent, number] = /^(\d+)-(\d+)$/.exec(textOf(id)) ?? []
  if (sent !== undefined && number !== undefined) return [BigInt(sent), Number(number)]
  throw errorIn(name, `${shown(id)} is no id of a message`)
}

/** A message that no consumer could process. */
export interface DeadLetter<Value> {
  readonly id: string
  /** As it was sent, if it cannot be migrated. */
  readonly value: Value
  readonly attempts: number
  readonly error: string
}

export interface DeadLetters<Value> {
  /** Those that have failed in all attempts, in the order in which they were sent. */
  dead(): AsyncIterable<DeadLetter<Value>>
  /** Sends a dead letter again, as new. Returns false if there is none with this id. */
  resend(id: string): Promise<boolean>
  /** Deletes a dead letter. */
  discard(id: string): Promise<boolean>
}

export const makeDeadLetters = <Input, Output>(
  queue: Queue<Input, Output>,
  rows: MessageTable,
  write: <A>(body: (tx: QueueTransaction) => Promise<A>) => Promise<A>
): DeadLetters<Output> => ({
  dead: async function* () {
    for await (const [[, , sent, number], message] of rows.list({ prefix: ["dead"] })) {
      const { attempts, error = "" } = message
      const value = await messageValue(queue, message).catch((reason: unknown) => {
        // That may be why it is a dead letter, and the program needs its id to discard it.
        if (reason instanceof CollectionError) return message.value as Output
        throw reason
      })
      yield { id: idOf(sent, number), value, attempts, error }
    }
  },
  resend: async (id) => {
    const [sent, number] = partsOf(queue.name, id)
    return write(async (tx) => {
      const table = tx.in(queue.messages)
      const letter = await table.get("dead", 0, sent, number)
      if (letter === undefined) return false
      await table.delete("dead", 0, sent, number)
      const { error: _, ...message } = letter
      await table.put(["waiting", msOf(await tx.timestamp()), sent, number], { ...message, attempts: 0 })
      return true
    })
  },
  discard: async (id) => rows.delete("dead", 0, ...partsOf(queue.name, id))
})
