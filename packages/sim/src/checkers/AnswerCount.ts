/**
 * Wraps a router and checks that each accepted request is answered exactly once, and within its timeout. Time is measured in
 * ticks of the store, because a paused process or a slow disk delays its ticks too.
 */
import type { AdminDone, Answer, ReadDone, RequestHeader, RouterService, WriteDone } from "@reefkv/core"
import type { World } from "../world/World.ts"

/**
 * The maximum number of unanswered requests of one store. A higher number means that some requests are never answered.
 */
const openMax = 20_000

/**
 * Extra ticks that are allowed beyond the timeout. A request may wait in the mailbox before its timeout starts, and the
 * timeout is only noticed at the next tick.
 */
const slackTicks = 5

interface Clock {
  readonly ticks: () => number
  /** Timeout of a request without a deadline. */
  readonly timeoutTicks: number
}

export class AnswerCount {
  /** Requests without an answer. */
  open = 0
  /** Requests that were answered with UndeterminedResult. */
  undetermined = 0
  private readonly world: World
  private readonly name: string
  private readonly clock: Clock
  /** Unanswered requests without a deadline, oldest first. */
  private readonly waiting = new Set<{ readonly what: string; readonly sinceTick: number }>()

  constructor(world: World, name: string, clock: Clock) {
    this.world = world
    this.name = name
    this.clock = clock
  }

  /** Fails if a request without a deadline has waited for longer than the timeout. */
  onProbe(): void {
    for (const { what, sinceTick } of this.waiting) {
      const ticks = this.clock.ticks() - sinceTick
      if (ticks <= this.clock.timeoutTicks + slackTicks) return
      this.world.fail(`${this.name} has not answered a ${what} in ${ticks} ticks`)
    }
  }

  wrap(router: RouterService): RouterService {
    const once = <Done extends { readonly _tag: string }>(
      what: string,
      { deadlineMs }: RequestHeader,
      answer: Answer<Done>
    ): Answer<Done> => {
      let answered = false
      const waits = { what, sinceTick: this.clock.ticks() }
      if (deadlineMs === 0) this.waiting.add(waits)
      this.open++
      if (this.open > openMax) this.world.fail(`${this.name} has ${this.open} unanswered requests`)
      return (result) => {
        if (answered) this.world.fail(`${this.name} answered a ${what} twice`)
        else this.open--
        answered = true
        this.waiting.delete(waits)
        if (result._tag === "UndeterminedResult") this.undetermined++
        answer(result)
      }
    }
    return {
      ...router,
      write: (request, answer) => router.write(request, once<WriteDone>("write", request.header, answer)),
      read: (request, answer) => router.read(request, once<ReadDone>("read", request.header, answer)),
      admin: (request, answer) => router.admin(request, once<AdminDone>("admin", request.header, answer))
    }
  }
}
