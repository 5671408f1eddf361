/**
 * The definition of a queue. Its messages are the rows of a collection, whose keys and fields format/messages.ts describes:
 *
 *   ["waiting", due, sent, number]   ── taken: due when the lease ends ─▶ done: deleted
 *                 ▲                                  │
 *                 ├── later, after an error, a stop or the end of the lease
 *                 └── resend ── ["dead", 0, sent, number] ◀── after the last attempt
 */

import { checkOptions, checkSurplus, type StoreTransaction } from "@reefkv/client"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import type { CallOrder } from "../../calls/CallOrder.ts"
import type { Table } from "../../collections/contract/Table.ts"
import { type Collection, collection, unchecked } from "../../collections/definitions/Collection.ts"
import { queueRows } from "../../collections/definitions/queueRows.ts"
import { sourceOf } from "../../collections/rows/ReadAccess.ts"
import type { Shapes } from "../../collections/shapes/shapes.ts"
import { CollectionError, errorIn, KvError, tooLong } from "../../errors/errors.ts"
import { noLimits, valueLimits } from "../../format/Copier.ts"
import type { Message, QueueKey } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { copyOf, decodeValue } from "../../format/values.ts"
import type { CheckedSteps, GivenMigrations } from "../../schemas/migrations/fieldSteps.ts"
import { type Migrations, oldestVersionOf, upgraded } from "../../schemas/migrations/upgraded.ts"
import type { Added } from "../../schemas/migrations/withDefaults.ts"
import { mayHaveUnknowns } from "../../schemas/unknownFields/quickChecks.ts"
import { nowMs, randomPathOf } from "../../schemas/validation/generated.ts"
import { problemOf, readCheckOf } from "../../schemas/validation/readCheck.ts"
import { encoded, inDoubt, inTime, type Wait } from "../../schemas/validation/validated.ts"
import { attachBases } from "../../schemas/values/bases.ts"
import { formOf, type MessageForm, messageForm } from "./messageForm.ts"
import { type Origin, sentValue } from "./sentValue.ts"

export type Messages = Collection<QueueKey, Message, Message, never> & {
  /** Set by `groupOrder: "none"`. */
  readonly isUnordered?: boolean
}

/** The definition of a queue. Create it with `queue`, and pass it to `in`. */
export interface Queue<Input, Output> {
  readonly name: string
  readonly schema: StandardSchemaV1<Input, Output>
  readonly migrations: Migrations
  readonly groupOrder: "commit" | "none"
}

/** A definition as `queue` returns it. The public type leaves `messages` out, so that the stored form can change. */
interface QueueWithRows<Input, Output> extends Queue<Input, Output> {
  readonly messages: Messages
}

/** Returns the collection that stores the rows of a queue. */
export const messagesOf = (queue: Queue<unknown, unknown>): Messages =>
  (queue as QueueWithRows<unknown, unknown>).messages

export interface QueueOptions<Schema extends StandardSchemaV1, Steps extends GivenMigrations = GivenMigrations> {
  /**
   * A schema from zod, valibot, arktype, Effect or another Standard Schema library. `unchecked<T>()` accepts any value.
   */
  readonly value: Schema
  /**
   * Migrations work as for a collection. A consumer with fewer migrations than the sender leaves the message for a
   * newer consumer.
   */
  readonly migrations?: Steps & NoInfer<CheckedSteps<Steps, StandardSchemaV1.InferOutput<Schema>>>
  /**
   * With `"commit"`, the default, the messages of a group start in the order in which they were committed, so
   * transactions that send to the same group conflict. With `"none"`, they never conflict, and the messages of
   * overlapping transactions can start in any order. Groups are still served round robin, and `groupConcurrency` still applies.
   */
  readonly groupOrder?: "commit" | "none"
}

/** Defines a queue. A queue and a collection cannot have the same name. */
export const queue = <Schema extends StandardSchemaV1, const Steps extends GivenMigrations = GivenMigrations>(
  name: string,
  options: QueueOptions<Schema, Steps>,
  ...surplus: []
): Queue<StandardSchemaV1.InferInput<Schema>, StandardSchemaV1.InferOutput<Schema>> => {
  checkSurplus("queue", 2, surplus)
  checkOptions(`queue ${shown(name)}`, options, ["groupOrder", "migrations", "value"])
  const { groupOrder = "commit", ...ofValue } = options
  if (groupOrder !== "commit" && groupOrder !== "none") {
    throw errorIn(`queue ${shown(name)}`, `groupOrder must be "commit" or "none", got ${shown(groupOrder)}`)
  }
  // `collection` validates the name, the schema and the migrations.
  const { migrations, schema } = collection(name, { ...ofValue, key: [String] })
  const messages = collection(name, { key: [String, Number, BigInt, Number], value: unchecked<Message>() })
  // The rows have no depth limit, because the value was checked when it was sent. A message that could not be written
  // again would block its queue.
  const definition: QueueWithRows<StandardSchemaV1.InferInput<Schema>, StandardSchemaV1.InferOutput<Schema>> = {
    name,
    schema,
    migrations,
    groupOrder,
    messages: {
      ...messages,
      ...{ [queueRows]: migrations },
      limits: { ...valueLimits, depthMax: noLimits.depthMax },
      ...(groupOrder === "none" && { isUnordered: true })
    }
  }
  return definition
}

/** Returns whether the argument of `in` is a queue or a collection. Throws if it is neither. */
export const isQueue = (definition: unknown): definition is Queue<unknown, unknown> => {
  if (typeof definition === "object" && definition !== null) {
    if ("messages" in definition) return true
    if ("keyTypes" in definition) return false
  }
  const message = `in needs a definition from collection() or queue(), got ${typeof definition}`
  throw new KvError({ reason: "invalid-argument", message })
}

/** The part of a transaction that gives access to the rows of queues. */
export interface QueueTables {
  in(messages: Messages): Table<QueueKey, Message, Message, never>
  timestamp(): Promise<bigint>
}

export interface QueueTransaction extends QueueTables {
  /** The store's transaction, in which the tables read and write. */
  readonly inner: StoreTransaction
}

/** Takes the methods of `tx` as they are, because they need no `this`. */
export const queueTransaction = (tx: QueueTables, inner: StoreTransaction): QueueTransaction => ({
  in: tx.in,
  timestamp: tx.timestamp,
  inner
})

export type Transact = <A>(
  body: (tx: QueueTransaction) => Promise<A>,
  options?: { attempts?: number; timeoutMs?: number; signal?: AbortSignal }
) => Promise<A>

/** The limits of a message's value. They leave space for an id, the lease, and the error of a failed attempt. */
export const messageLimits = { ...valueLimits, bytesMax: valueLimits.bytesMax - 4_096 }
const nameBytesMax = 512

/**
 * Returns the call order of the transaction to which a table belongs. Returns undefined if the program has wrapped the
 * table.
 */
export const callsOf = (table: object): CallOrder | undefined => {
  const access = sourceOf(table)?.access
  return access?.kind === "transaction" ? access.programCalls : undefined
}

/** Validates a value of the program, and returns the form that a message or a schedule stores. */
export const storedValue = async (
  { shapes, write }: { readonly shapes: Shapes; readonly write: Transact },
  queue: Queue<unknown, unknown>,
  given: unknown
): Promise<Pick<Message, "value" | "version">> => {
  const details = { collection: queue.name }
  const copy = (output: unknown) => decodeValue(encoded(output, details, messageLimits))
  const wait: Wait = (checking) => inTime(write, checking)
  const value = await sentValue(queue.schema, given, details, copy, wait)
  const form = await messageForm(shapes, queue, value)
  // Check the limits again for an older form, because it is a different value, and can be larger.
  return form.value === value ? form : { ...form, value: copy(form.value) }
}

/** Whether `db.downgrade` can ask for an older form of the message. */
export const isDowngradable = ({ migrations }: Queue<unknown, unknown>, { version }: MessageForm): boolean =>
  version !== undefined && version > oldestVersionOf(migrations)

/**
 * Converts the message if the queue was downgraded after `storedValue`. Also keeps `tx` from committing after a later
 * downgrade, however long the sender pauses.
 */
export const inAgreedForm = async <Form extends MessageForm>(
  shapes: Shapes,
  tx: QueueTransaction,
  queue: Queue<unknown, unknown>,
  message: Form
) => {
  const { limit, stored } = await shapes.forWrite(messagesOf(queue))
  tx.inner.limitCommit(limit)
  const { version = 0, ...rest } = message
  const agreed = Math.max(stored.messageVersion ?? 0, oldestVersionOf(queue.migrations))
  if (version <= agreed) return message
  const output = await upgraded(queue, copyOf(message.value), version, () => ({ collection: queue.name }))
  return { ...rest, ...(await formOf(queue, output, agreed)) }
}

const notInMessage =
  "is not stored in this message, and each attempt would invent another random value. Make the field optional until such messages are done"

/**
 * Returns the value that a handler gets: a copy of the stored value, with migrations and defaults applied. Throws if the
 * value fails the check of readCheck.ts, or if each attempt would get another random part.
 */
export const readMessage = async <Output>(
  queue: Queue<unknown, Output>,
  { value: stored, version = 0 }: Pick<Message, "value" | "version">
): Promise<{ readonly value: Output; readonly origin?: Origin }> => {
  const { migrations, name: collection, schema } = queue
  const read = (added?: Added) => upgraded(queue, copyOf(stored), version, () => ({ collection }), added)
  const [added, startMs]: [Added, number] = [[], nowMs()]
  const value = (await read(added)) as Output
  const mayInvent = added.length > 0 || version < oldestVersionOf(migrations)
  const random = mayInvent ? await randomPathOf(read, value, startMs) : undefined
  if (random !== undefined) throw inDoubt(random, notInMessage, { collection })
  const mismatch = readCheckOf(schema)(value)
  if (mismatch !== undefined) throw inDoubt(mismatch.path, problemOf(mismatch, "message"), { collection })
  return mayHaveUnknowns(schema, value)
    ? { value, origin: { schema, stored: attachBases({ schema }, value) } }
    : { value }
}

/** Like `readMessage`, but for listing messages. A value that a handler cannot get is returned as it was sent. */
export const listedValue = <Output>(
  queue: Queue<unknown, Output>,
  message: Pick<Message, "value" | "version">
): Promise<Output> =>
  readMessage(queue, message).then(
    ({ value }) => value,
    (reason: unknown) => {
      if (reason instanceof CollectionError) return message.value as Output
      throw reason
    }
  )

/** Checks the id of a message or the name of a schedule. Both become a part of keys. */
export const checkName = (queue: string, what: string, name: unknown): void => {
  if (typeof name !== "string" || name === "") {
    throw errorIn(queue, `${what} must be a non-empty string, got ${shown(name)}`)
  }
  if (!name.isWellFormed()) throw errorIn(queue, `${what} has a lone surrogate`)
  const bytes = Buffer.byteLength(name)
  if (bytes > nameBytesMax) throw errorIn(queue, tooLong(what, bytes, nameBytesMax))
}
