/**
 * Makes the helper rows of a queue match its messages. Consumers of 0.3 and older moved and deleted messages without
 * touching any helper row, and those of 0.4 wrote no promotions.
 *
 * Invariant: every later release that moves or ends a message also writes or deletes that message's helper rows. A
 * fault therefore stays under its key until it is gone, and no new fault appears, so one scan finds all faults.
 *
 * Each step searches one snapshot, and corrects the faults in small transactions. Such a transaction checks its rows
 * again and writes them, so it conflicts with any consumer, sender or other repair that changes them meanwhile. The
 * repair stores no progress: after a crash it starts again, and a healthy row is only read.
 */
import { type KvSnapshot, type Store, yieldToEventLoop } from "@reefkv/client"
import type { Background } from "../../background/Background.ts"
import type { Shapes } from "../../collections/shapes/shapes.ts"
import { queueMsOf } from "../../format/lanes.ts"
import { type Locator, type Message, type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import { PageSize } from "../../store/PageSize.ts"
import type { Messages, Transact } from "../definitions/queue.ts"
import { claimOf, isLinked, isSame, QueueRows } from "./QueueRows.ts"
import { isMessage, keyOf, positionOf, valueIn } from "./storedForm.ts"

/** The most rows that are checked together, and the most that one transaction corrects. */
const checkedMax = 256
const correctedMax = 32

/** Rows are read as bytes, because a table fails for a damaged message. `DamagedMessages` handles such a message. */
type Row = readonly [key: QueueKey, bytes: Uint8Array]
type Read = (keys: ReadonlyArray<QueueKey>) => Promise<ReadonlyArray<Uint8Array | undefined>>

/** A row that another row needs. It is wrong if it is missing, or if `fits` refuses its value. */
interface Need {
  readonly key: QueueKey
  readonly fits?: (bytes: Uint8Array) => boolean
}

interface Step {
  readonly from: [kind: string]
  readonly to: [kind: string] | [kind: string, timeMs: number]
  needsOf(row: Row): ReadonlyArray<Need>
  correct(rows: QueueRows, row: Row): Promise<unknown>
}

const liveMessages: Step = {
  from: ["waiting"],
  to: ["waiting", Number.POSITIVE_INFINITY],
  needsOf: ([key, bytes]) => {
    if (!isMessage(bytes)) return []
    const [message, serial] = [valueIn<Message>(bytes), serialOf(key)]
    const locator = {
      key: queueKeys.locator(serial),
      fits: (one: Uint8Array) => valueIn<Locator>(one).dueMs === key[1]
    }
    return [
      ...(message.hasPlace || message.id !== undefined ? [locator] : []),
      ...(isLinked([key, message]) ? [{ key: queueKeys.promote(key[1], serial) }] : [])
    ]
  },
  correct: async (rows, [key, bytes]) => {
    const message = valueIn<Message>(bytes)
    await rows.relink([key, message])
    const { id } = message
    // A dead letter that 0.3 has resent has no claim on its id.
    if (id === undefined || (await rows.claims.get(...queueKeys.id(id))) !== undefined) return
    await rows.claims.put(queueKeys.id(id), claimOf([key, message]))
  }
}

/** Must follow `liveMessages`. Only then does a stale locator prove that its message has ended. */
const locators: Step = {
  from: ["place"],
  to: ["place", 1],
  needsOf: ([key, bytes]) => [{ key: queueKeys.waiting(valueIn<Locator>(bytes).dueMs, serialOf(key)) }],
  correct: async (rows, [key, bytes]) => {
    const [{ dueMs, id }, serial] = [valueIn<Locator>(bytes), serialOf(key)]
    if (id === undefined) return rows.locators.delete(...key)
    const claim = await rows.claims.get(...queueKeys.id(id))
    await rows.forget([[queueKeys.waiting(dueMs, serial), { value: null, attempts: 0, hasPlace: true, id }]], "dropped")
    if (claim?.keepMs === undefined || !isSame(claim.serial, serial)) return
    // Count `keepId` from the due time, because it is unknown when the message was done.
    const untilMs = claim.untilMs ?? Math.max(dueMs, queueMsOf(serial[0])) + claim.keepMs
    const [holder, letter] = await rows.messages.getMany([queueKeys.id(id), queueKeys.dead(serial)])
    if ((holder ?? letter) !== undefined || untilMs <= (await rows.nowMs())) return
    await rows.keepIdUntil(id, { serial, keepMs: claim.keepMs }, untilMs)
  }
}

const idRowOf = ([key, bytes]: Row): QueueKey | undefined => {
  const id = isMessage(bytes) ? valueIn<Message>(bytes).id : undefined
  return id === undefined ? undefined : queueKeys.deadId(id, serialOf(key))
}

const deadLetters: Step = {
  from: ["dead"],
  to: ["dead", 1],
  needsOf: (row) => {
    const key = idRowOf(row)
    return key === undefined ? [] : [{ key }]
  },
  correct: async (rows, row) => {
    const key = idRowOf(row)
    await rows.messages.put(row[0], valueIn<Message>(row[1]))
    if (key !== undefined) await rows.deadIds.put(key, true)
  }
}

/** The semicolon is the character that follows the colon. */
const deadIds: Step = {
  from: ["dead:"],
  to: ["dead;"],
  needsOf: ([key]) => [{ key: queueKeys.dead(serialOf(key)) }],
  correct: (rows, [key]) => rows.deadIds.delete(...key)
}

const faultsIn = async (step: Step, page: ReadonlyArray<Row>, read: Read): Promise<Array<Row>> => {
  const needs = page.flatMap((row) => step.needsOf(row).map((need) => ({ ...need, row })))
  const found = needs.length === 0 ? [] : await read(needs.map(({ key }) => key))
  const unmet = needs.filter(({ fits }, i) => found[i] === undefined || fits?.(found[i]) === false)
  return [...new Set(unmet.map(({ row }) => row))]
}

/** The part of `QueueHost` that a repair uses. */
export interface RepairHost {
  readonly store: Store
  readonly shapes: Shapes
  readonly background: Background
  readonly write: Transact
}

const runStep = async ({ background, store, write }: RepairHost, messages: Messages, step: Step): Promise<void> => {
  const readerOf =
    (reader: Pick<KvSnapshot, "getMany">): Read =>
    (keys) =>
      reader.getMany(keys.map((key) => positionOf(messages, key)))
  const correct = (keys: ReadonlyArray<QueueKey>): Promise<void> =>
    write(async (tx) => {
      const [rows, read] = [new QueueRows(tx, messages), readerOf(tx.inner)]
      const values = await read(keys)
      const left = keys.flatMap((key, i): Array<Row> => (values[i] ? [[key, values[i]]] : []))
      for (const row of await faultsIn(step, left, read)) await step.correct(rows, row)
    })
  // Take the timestamp in a write, because only a write is sure to see current data.
  const snapshot = store.snapshot({ timestamp: await write((tx) => tx.timestamp()) })
  const hold = snapshot.hold?.()
  // A page of small rows can need large messages, so its size also depends on the rows that were read for it.
  const size = new PageSize(checkedMax)
  try {
    const range = { start: positionOf(messages, step.from), end: positionOf(messages, step.to) }
    for await (const scanned of snapshot.scan(range).pages()) {
      const rest = scanned.map(([at, bytes]): Row => [keyOf(messages, at), bytes])
      while (rest.length > 0) {
        // An embedded store answers without a turn of the event loop, so the scan would hold up the program's jobs.
        await yieldToEventLoop()
        background.signal.throwIfAborted()
        const page = rest.splice(0, size.rows)
        let neededBytes = 0
        const faults = await faultsIn(step, page, async (keys) => {
          const values = await readerOf(snapshot)(keys)
          neededBytes = values.reduce((sum, bytes) => sum + (bytes?.length ?? 0), 0)
          return values
        })
        size.cut(page, ([, bytes]) => bytes.length + neededBytes / page.length)
        while (faults.length > 0) {
          const { length } = new PageSize(correctedMax).cut(faults.slice(0, correctedMax), ([, bytes]) => bytes.length)
          await correct(faults.splice(0, length).map(([key]) => key))
        }
      }
    }
  } finally {
    hold?.release()
  }
}

export const repairRows = async (host: RepairHost, messages: Messages): Promise<void> => {
  for (const step of [liveMessages, locators, deadLetters, deadIds]) await runStep(host, messages, step)
}
