/**
 * Messages that mean "this row has changed". Each change of a row sends the row's id in the same transaction, and the
 * job copies the row. So the last change of each row must be copied, whenever it was sent.
 */
import { type Consumer, collection, type Database, type Job, queue, unchecked } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { between, chance, nowOf, oneOf, outcomeOf, sleep } from "../calls.ts"
import { queueRows } from "../queueRows.ts"

const changed = queue("changed", { value: unchecked<string>() })
const sources = collection("sources", { key: [String], value: unchecked<number>() })
const copies = collection("copies", { key: [String], value: unchecked<number>() })
/** The id of a row's message, and where the message is stored. */
const lanes = { plain: {}, grouped: { group: "a" }, urgent: { priority: 1 } }
const ids = ["plain", "grouped", "urgent"] as const
const drainMsMax = 60_000

export class Changes {
  private readonly run: ApplicationRun

  constructor(run: ApplicationRun) {
    this.run = run
  }

  /** Changes a row twice, so that the second send often finds the job of the first one. */
  async change(db: Database): Promise<void> {
    const id = oneOf(ids)
    const change = () =>
      db.transaction(
        async (tx) => {
          await tx.in(changed).send(id, { id, ...lanes[id] })
          await tx.in(sources).put([id], ((await tx.in(sources).get(id)) ?? 0) + 1)
        },
        { isolation: "snapshot" }
      )
    await outcomeOf(change)
    await sleep(between(0, 100))
    await outcomeOf(change)
    await outcomeOf(() => this.checkLeases(db))
  }

  consume(db: Database, leaseMs: number): Consumer {
    const copy = async ({ value: id }: Job<string>): Promise<void> => {
      const version = (await db.in(sources).get(id)) ?? 0
      await sleep(chance(0.1) ? 2 * leaseMs : between(0, 200))
      if (chance(0.15)) throw new Error("the copy fails")
      await db.in(copies).upsert([id], (before = 0) => Math.max(before, version))
    }
    const lease = `${leaseMs}ms` as const
    return db
      .in(changed)
      .consume(copy, { attempts: 100, backoff: () => "3s", concurrency: 4, lease, stopTimeout: "100ms" })
  }

  /** Must be called after the last change, while a consumer runs. */
  async check(db: Database): Promise<void> {
    const endMs = (await nowOf(db)) + drainMsMax
    while (Object.values(await db.in(changed).counts()).some((count) => count > 0)) {
      this.run.assert((await nowOf(db)) < endMs, "the messages about changes are still there long after the faults")
      await this.checkLeases(db)
      await sleep(300)
    }
    for (const id of ids) {
      const [source, copy] = [await db.in(sources).get(id), await db.in(copies).get(id)]
      this.run.assert(
        (source ?? 0) === (copy ?? 0),
        `the row ${id} has changed ${source} times, but its last job saw ${copy}`
      )
    }
  }

  /** An id has at most two messages, and only one of them has begun. */
  private async checkLeases(db: Database): Promise<void> {
    const all = await db
      .in(queueRows(changed))
      .list({ prefix: ["waiting"] })
      .toArray()
    for (const id of ids) {
      const messages = all.map(([, message]) => message).filter((message) => message.id === id)
      const begun = messages.filter(({ attempts, lease }) => attempts > 0 || lease !== undefined)
      this.run.assert(messages.length <= 2, `${messages.length} messages have the id ${id}`)
      this.run.assert(begun.length <= 1, `two jobs with the id ${id} have begun`)
      if (messages.length === 2) this.run.count("sendsKept")
    }
  }
}
