/**
 * A read that a store could not answer within the call. It obtains the timestamp, tries KvRead if StoreReader.ts has
 * chosen that, and reads the rest with the ordinary commands. A single key needs a fiber only if something is in its way.
 */
import { Cause, Effect, Exit, Result } from "effect"
import { KvError } from "../../contract/KvError.ts"
import { pageLimitOf } from "../../scan/pages.ts"
import { getCommand } from "../requests/commands.ts"
import { sendFirstRead } from "./firstRead.ts"
import { lookedUpIn, lookupCommand } from "./Lookup.ts"
import { answerOfGet, type OrdinaryReads } from "./OrdinaryReads.ts"
import { type Cancel, type Done, noPage, type ReadRequest, ReadResult } from "./Reader.ts"
import type { ReadOptions, ReadParts } from "./ReadParts.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

/** StoreReader.ts describes the members. */
interface Store {
  readonly parts: ReadParts
  readonly ts: ReadTimestamp
  readonly ordinary: OrdinaryReads
  readonly options: ReadOptions
  readonly deadlineMs: () => number
  mayReadFirst(request: ReadRequest): boolean
  mayLookUp(request: ReadRequest): boolean
}

export class PendingRead {
  private readonly store: Store
  private readonly request: ReadRequest
  private readonly done: Done
  private readonly deadlineMs: number
  private isOver = false
  /** The number of steps that have begun. A step can end, and begin the next one, before its own start returns. */
  private steps = 0
  private cancelStep: Cancel | undefined

  constructor(store: Store, request: ReadRequest, done: Done) {
    this.store = store
    this.request = request
    this.done = done
    this.deadlineMs = store.deadlineMs()
  }

  /** `found` is what a store in this process has answered so far. */
  start(found: ReadResult | undefined): Cancel | undefined {
    const { store } = this
    if (store.ts.known !== undefined) this.readAt(store.ts.known, found)
    else if (store.mayReadFirst(this.request)) this.readFirst()
    else this.takeTimestamp()
    if (this.isOver) return undefined
    return () => {
      if (this.isOver) return
      this.isOver = true
      this.cancelStep?.()
    }
  }

  private readFirst(): void {
    const { deadlineMs, request } = this
    const { parts, ts } = this.store
    this.step(() =>
      sendFirstRead(parts.routing, ts, request, deadlineMs, (found) => {
        if (ts.known !== undefined) this.complete(ts.known, found)
        // Keep the deadline, because the first read may have used half of the call's time.
        else this.run(ts.takeUntil(deadlineMs), (taken) => this.complete(taken, undefined))
      })
    )
  }

  private takeTimestamp(): void {
    const { ts } = this.store
    const onTaken = (): void => this.readAt(ts.known as bigint, undefined)
    ts.takeAtOnce(onTaken, () => this.run(ts.takeUntil(this.deadlineMs), onTaken))
  }

  private readAt(ts: bigint, found: ReadResult | undefined): void {
    const { deadlineMs, request, store } = this
    if (!store.mayLookUp(request)) {
      this.complete(ts, found)
      return
    }
    const { routing } = store.parts
    const command = lookupCommand(routing.codec, request, store.ordinary.pointAt(ts), pageLimitOf(routing))
    this.step(() =>
      routing.runner.sendCancellable(command, deadlineMs, {
        onReply: ({ value }, region) => this.complete(ts, lookedUpIn(routing.codec, request, value, region)),
        onFail: (error) => this.end(error)
      })
    )
  }

  /** Reads whatever `found` lacks. KvRead returns either the page and some leading values, or nothing. */
  private complete(ts: bigint, found: ReadResult | undefined): void {
    const { deadlineMs, request } = this
    const { options, ordinary } = this.store
    if (found !== undefined && found.values.length >= request.keys.length) {
      this.end(found)
      return
    }
    const known = found?.values ?? []
    const keys = request.keys.slice(known.length)
    const page = found === undefined ? request.page : undefined
    const end = (values: ReadResult["values"], read = found?.page ?? noPage): void =>
      this.end(new ReadResult(ts, known.concat(values), read))
    if (page === undefined) {
      if (keys.length === 1 && options.validation === undefined) this.get(ts, keys[0]!, (value) => end([value]))
      else this.run(ordinary.batchGet(keys, deadlineMs), end)
    } else if (keys.length === 0) this.run(ordinary.page(page, deadlineMs), (read) => end([], read))
    else {
      const both = [ordinary.batchGet(keys, deadlineMs), ordinary.page(page, deadlineMs)] as const
      this.run(Effect.all(both, { concurrency: 2 }), ([values, read]) => end(values, read))
    }
  }

  private get(ts: bigint, key: Uint8Array, onValue: (value: Uint8Array | undefined) => void): void {
    const { deadlineMs } = this
    const { ordinary, parts } = this.store
    const { codec, runner } = parts.routing
    this.step(() =>
      runner.sendCancellable(getCommand(codec, key, ordinary.pointAt(ts)), deadlineMs, {
        onReply: ({ value }) => {
          const answer = answerOfGet(value)
          if (ordinary.isFinal(answer)) onValue(answer.result)
          else this.run(ordinary.get(key, deadlineMs, answer), onValue)
        },
        onFail: (error) => this.end(error)
      })
    )
  }

  /** Runs a step in a fiber of the client. Closing the client interrupts it. */
  private run<A>(work: Effect.Effect<A, KvError>, onSuccess: (result: A) => void): void {
    this.step(() => {
      let result: Result.Result<A, KvError> | undefined
      const fiber = this.store.parts.routing.fork(
        Effect.map(Effect.result(work), (ended) => {
          result = ended
        })
      )
      fiber.addObserver((exit) => {
        if (result !== undefined) Result.match(result, { onSuccess, onFailure: (error) => this.end(error) })
        else if (Exit.isFailure(exit)) this.end(errorOf(exit.cause))
      })
      return () => fiber.interruptUnsafe()
    })
  }

  private step(start: () => Cancel): void {
    if (this.isOver) return
    const step = ++this.steps
    const cancel = start()
    if (step === this.steps) this.cancelStep = cancel
  }

  private end(outcome: ReadResult | Error): void {
    if (this.isOver) return
    this.isOver = true
    this.done(outcome)
  }
}

const errorOf = (cause: Cause.Cause<never>): Error => {
  if (Cause.hasInterruptsOnly(cause))
    return new KvError({ reason: "closed", message: "the client was closed before the call ended" })
  const defect = Cause.squash(cause)
  return defect instanceof Error ? defect : new Error(String(defect))
}
