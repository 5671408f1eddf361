/**
 * The messages that wait for a store's loop, in order of arrival. Any fiber may add one; only the loop takes them out.
 *
 * - `offer` is for requests, Raft messages and other input from outside. It returns false if the mailbox is full: the
 *   caller then answers ServerIsBusy, or drops the message and counts it. No caller waits for room.
 * - `put` has no bound. It is for messages whose number is bounded elsewhere, such as results of the store's own
 *   workers.
 * - `putOnce` is for messages that are all alike, such as ticks: at most one of them is queued.
 *
 * After `close` no message is accepted. Those inside can still be taken and answered.
 */
import { Effect, type Fiber } from "effect"

export class Mailbox<Message> {
  private items: Array<Message> = []
  /** Keys of the waiting messages that were added by `putOnce`. */
  private readonly once = new Set<string>()
  private weight = 0
  private open = true
  private wake: (() => void) | undefined
  /** The loop's fiber, once it has waited for a message. */
  private waiter: Fiber.Fiber<unknown, unknown> | undefined
  private readonly weightMax: number

  constructor(weightMax: number) {
    this.weightMax = weightMax
  }

  get isEmpty(): boolean {
    return this.items.length === 0
  }
  get isOpen(): boolean {
    return this.open
  }
  /** All waiting messages, including results of workers. */
  get size(): number {
    return this.items.length
  }
  /** Weight of the waiting messages that were added by `offer`. */
  get load(): number {
    return this.weight
  }

  /**
   * Adds a message. Returns false if the mailbox is closed, or if the total weight would exceed the fraction `share` of
   * the bound. An empty mailbox accepts a message of any weight. Client requests get a smaller share than Raft
   * messages, so that a flood of requests cannot block heartbeats and depose the leaders.
   */
  offer(message: Message, weight: number, share = 1): boolean {
    if (!this.open || (this.weight > 0 && this.weight + weight > this.weightMax * share)) return false
    this.weight += weight
    this.items.push(message)
    this.notify()
    return true
  }

  /** Adds a message regardless of the bound. Returns false only if the mailbox is closed. */
  put(message: Message): boolean {
    if (!this.open) return false
    this.items.push(message)
    this.notify()
    return true
  }

  /** Like `put`, but returns false also if a message with the same key is waiting already. */
  putOnce(key: string, message: Message): boolean {
    if (this.once.has(key) || !this.put(message)) return false
    this.once.add(key)
    return true
  }

  takeAll(): Array<Message> {
    const taken = this.items
    if (this.once.size > 0) this.once.clear()
    this.items = []
    this.weight = 0
    return taken
  }

  close(): void {
    this.open = false
    this.notify()
  }

  private notify(): void {
    const wake = this.wake
    if (wake === undefined) return
    this.wake = undefined
    wake()
  }

  /**
   * Waits until there is a message or the mailbox is closed. Only the loop may wait. It resumes in a later event-loop tick, not
   * inside the call that woke it, so several messages that a caller adds in a row are handled in one pass.
   */
  readonly awaitMessage: Effect.Effect<void> = Effect.withFiber((fiber) => {
    this.waiter = fiber
    return this.message
  })
  private readonly message: Effect.Effect<void> = Effect.callback<void>((resume) => {
    if (this.items.length > 0 || !this.open) {
      resume(Effect.void)
      return
    }
    // Resume through the dispatcher, which saves an event-loop tick per pass: a loop that was resumed synchronously
    // would first have to yield.
    this.wake = () => this.waiter!.currentDispatcher.scheduleTask(() => resume(Effect.void), 0)
    return this.forgetWaiter
  })
  private readonly forgetWaiter: Effect.Effect<void> = Effect.sync(() => {
    this.wake = undefined
  })
}
