/**
 * Decides when a queue gets its repair (repairRows.ts). The queue's shape records a finished repair, and a new queue has
 * that mark from the start. A backup contains the shape, so a restored queue is repaired if it had no mark.
 *
 * A healthy queue does not wait for the repair:
 *
 * - A consumer runs it beside its takes, because a take finds messages by their own keys. Only a due message of a
 *   group that lacks its promotion has to wait.
 * - A call that looks a message up waits only if it meets a stale locator. It then repairs even a marked queue.
 * - `resend` and `discard` wait only if they find no dead letter.
 * - Lists, counts and the tools' views use no helper row, so they need no right to write.
 */
import { outsideTransaction } from "@reefkv/client"
import { updateShape } from "../../collections/shapes/storedShape.ts"
import { errorIn } from "../../errors/errors.ts"
import { type Locator, queueKeys } from "../../format/messages.ts"
import type { Messages, QueueTransaction, Transact } from "../definitions/queue.ts"
import { QueueRows } from "./QueueRows.ts"
import type { RepairHost, repairRows } from "./repairRows.ts"
import { StaleLocator } from "./StaleLocator.ts"

/** The pause before a consumer retries a repair that has failed. */
const retryMs = 10_000

/** Loads the repair, which only the queues of old releases need. */
type LoadRepair = () => Promise<{ readonly repairRows: typeof repairRows }>

export class Repairs {
  private readonly host: RepairHost
  private readonly load: LoadRepair
  /** The running repairs by queue name. Concurrent calls share them. */
  private readonly running = new Map<string, Promise<void>>()

  constructor(host: RepairHost, load: LoadRepair) {
    this.host = host
    this.load = load
  }

  /** A queue without a shape has no rows, and counts as marked. */
  async isMarked({ name }: Messages): Promise<boolean> {
    const shape = await this.host.shapes.find(name)
    return shape === undefined || shape.stored.isRepaired === true
  }

  run(messages: Messages): Promise<void> {
    const { name } = messages
    const running =
      this.running.get(name) ?? outsideTransaction(() => this.runNow(messages)).finally(() => this.running.delete(name))
    this.running.set(name, running)
    return running
  }

  /** Repairs a queue without the mark, and retries until the signal is aborted. Never rejects. */
  async ensure(messages: Messages, signal: AbortSignal, failed: (work: string, error: unknown) => void): Promise<void> {
    while (!signal.aborted) {
      try {
        if (!(await this.isMarked(messages))) await this.run(messages)
        return
      } catch (error) {
        failed("repairing the helper rows of", error)
        await this.host.background.clock.pause(retryMs, signal)
      }
    }
  }

  /** Wraps `transact`, so that a transaction which meets a stale locator runs once more after the repair. */
  retrying(transact: Transact): Transact {
    return (body, options) =>
      transact(body, options).catch(async (error: unknown) => {
        if (!(error instanceof StaleLocator)) throw error
        await this.run(error.messages)
        return transact(body, options).catch((again: unknown) => {
          throw again instanceof StaleLocator ? errorIn(again.messages.name, again.message, "conflict") : again
        })
      })
  }

  /**
   * Runs `body` in a transaction of the program, whose snapshot cannot see a later repair. A stale locator is therefore
   * corrected in that transaction too. This write conflicts with the repair, so the transaction runs again on the
   * repaired queue. `body` must look its messages up before it writes.
   */
  within<A>(tx: QueueTransaction, body: (tx: QueueTransaction) => Promise<A>): Promise<A> {
    return body(tx).catch(async (error: unknown) => {
      if (!(error instanceof StaleLocator)) throw error
      const { messages, serial } = error
      const key = queueKeys.locator(serial)
      const readLocator = (): Promise<Locator | undefined> =>
        this.host.write((fresh) => new QueueRows(fresh, messages).locators.get(...key))
      await this.run(messages)
      const locator = await outsideTransaction(readLocator)
      const rows = new QueueRows(tx, messages)
      if (locator && (await rows.messages.get(...queueKeys.waiting(locator.dueMs, serial)))) {
        await rows.locators.put(key, locator)
      } else await rows.locators.delete(...key)
      return this.within(tx, body)
    })
  }

  private async runNow(messages: Messages): Promise<void> {
    const { shapes, store } = this.host
    const { repairRows } = await this.load()
    await repairRows(this.host, messages)
    await updateShape(store, messages.name, ({ isRepaired }) => (isRepaired ? undefined : { isRepaired: true }))
    shapes.forget(messages.name)
  }
}
