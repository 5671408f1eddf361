/**
 * Finds out whether the consumers have more to do. The observer is a separate simulated process, which gets no faults
 * and does not appear in the story.
 */

import type { Messages } from "@reefkv/database"
import { type Database, KvError } from "@reefkv/database"
import { epochUnixMs, Host } from "@reefkv/sim"
import { errorText } from "./describeValue.ts"
import { Incarnation, type Surroundings } from "./Incarnation.ts"

export class QueueObserver {
  private readonly surroundings: Surroundings
  private readonly host: Host
  private db: Promise<Database> | undefined
  private isReading = false
  /** Identifies the queues and the fault count for which the last read found no message. */
  private emptyFor: string | undefined

  constructor(surroundings: Surroundings) {
    this.surroundings = { ...surroundings, plan: { ...surroundings.plan, options: {} } }
    this.host = new Host(surroundings.driver.world, "queue observer")
  }

  forget(): void {
    this.emptyFor = undefined
  }

  /**
   * Returns true if the last read found no message that is running, or is due by `endMs`. Otherwise starts a new read
   * and returns false. A read becomes invalid after a further fault, because a restarted process can send more
   * messages.
   */
  areEmptyUntil(queues: ReadonlyArray<Messages>, endMs: number, faults: number): boolean {
    const byName = new Map(queues.map((messages) => [messages.name, messages]))
    const question = JSON.stringify([faults, ...byName.keys()])
    if (byName.size === 0 || this.emptyFor === question) return true
    if (this.isReading) return false
    this.isReading = true
    this.db ??= this.connect()
    const { db, host } = this
    host.world.after(0, host, async () => {
      try {
        if (!(await hasMessages(await db, byName.values(), epochUnixMs + endMs))) this.emptyFor = question
      } catch (error) {
        // Ignore a KvError: a fault can make the read fail, and it is retried soon.
        if (!(error instanceof KvError)) this.onError(error)
      }
      this.isReading = false
    })
    return false
  }

  private connect(): Promise<Database> {
    const { host } = this
    const owner = { name: host.name, host, starts: 1, onError: (error: unknown) => this.onError(error) }
    return new Promise((resolve) => new Incarnation(this.surroundings, owner, resolve))
  }

  private onError(error: unknown): void {
    this.surroundings.driver.fail("failed", `the queues cannot be read: ${errorText(error)}`, error)
  }
}

/**
 * Whether any queue has a message that is due by `endMs`. All queues are read from one snapshot, because a job of one
 * queue can send a message to another.
 */
const hasMessages = async (db: Database, queues: Iterable<Messages>, endMs: number): Promise<boolean> => {
  const snapshot = db.snapshot()
  for (const messages of queues) {
    // This also finds running messages. They are stored among the waiting messages, and are due when their lease ends.
    const [first] = await snapshot
      .in(messages)
      .list({ prefix: ["waiting"], limit: 1 })
      .toArray()
    if (first !== undefined && first[0][1] <= endMs) return true
  }
  return false
}
