/**
 * What a store does for a client's request besides running it. Each step concerns only some requests, and has its own
 * file. The store's own requests go to the Runner directly.
 */
import { RESOLVER_SOURCE, regionError, services } from "@reefkv/wire"
import type { ClientCall, Done, RunOptions } from "./command/ClientCall.ts"
import type { Command, CommandRequest } from "./command/Command.ts"
import { keyFilterOf } from "./command/keyFilter.ts"
import type { OldLocks } from "./gc/OldLocks.ts"
import { doubtsOf } from "./locks/doubts.ts"
import { endingForeignLocks } from "./locks/endingForeignLocks.ts"
import { keepingCommits } from "./locks/keepingCommits.ts"
import type { Fork } from "./region/SlicedReads.ts"
import { awaitingScanSlots } from "./runner/awaitingScanSlots.ts"
import { RestoreFences } from "./runner/fencingRestores.ts"
import type { Runner, RunnerParts } from "./runner/Runner.ts"
import { reportingReads } from "./runner/reportingReads.ts"
import { WriteStop, writesStopped } from "./runner/WriteStop.ts"
import { withinReplyMemory } from "./runner/withinReplyMemory.ts"

const { KvPrewrite, KvResolveLock } = services.Tikv.methods

export class ClientCalls {
  readonly writeStop = new WriteStop()
  private readonly parts: RunnerParts
  private readonly runner: Runner
  private readonly fork: Fork
  private readonly fences: RestoreFences
  private readonly endForeignLock: ReturnType<typeof endingForeignLocks>
  private readonly runKeepingCommits: ReturnType<typeof keepingCommits>

  constructor(parts: RunnerParts, runner: Runner, locks: OldLocks, fork: Fork) {
    this.parts = parts
    this.runner = runner
    this.fork = fork
    this.fences = new RestoreFences(parts, fork)
    this.endForeignLock = endingForeignLocks(locks, parts.scheduler.timestamp, fork)
    this.runKeepingCommits = keepingCommits(runner, locks, fork)
  }

  /** Runs a request, and runs it again if it had to wait for reply memory or for a scan slot. */
  readonly run = <Request extends CommandRequest, Response>(
    command: Command<Request, Response>,
    request: Request,
    deadlineMs: number,
    answer: Done<Response>,
    options?: RunOptions
  ): void => {
    const call = { command, request, deadlineMs, options }
    const { monotonicMs } = this.parts.clocks
    let done = answer
    // The wait for memory sees a reply last, so that a client that does not read its replies holds no slot meanwhile.
    if (options?.reservation !== undefined) {
      done = withinReplyMemory(call, options.reservation, done, () => this.admit(call, done), monotonicMs)
    }
    if (options?.caller !== undefined) {
      const waits = { slots: this.runner.scanSlots, fork: this.fork, monotonicMs }
      done = awaitingScanSlots(call, options.caller, done, (onRetried) => this.admit(call, onRetried), waits)
    }
    this.admit(call, done)
  }

  private admit<Request extends CommandRequest, Response>(
    call: ClientCall<Request, Response>,
    done: Done<Response>
  ): void {
    if (this.fences.mustConfirm(call.request)) this.fences.confirm(call, done, () => this.start(call, done))
    else this.start(call, done)
  }

  private start<Request extends CommandRequest, Response>(
    call: ClientCall<Request, Response>,
    answer: Done<Response>
  ): void {
    const { command, deadlineMs, options, request } = call
    const { context } = request
    if (
      this.writeStop.isWithheld &&
      context?.regionId &&
      !context.passesGate &&
      context.requestSource !== RESOLVER_SOURCE
    ) {
      // After this error, every client asks the scheduler, which gives the reason.
      answer(command.regionError(regionError.regionNotFound(context.regionId)))
      return
    }
    let done = this.writeStop.admit(command.method, answer)
    if (done === undefined) {
      answer(command.regionError(writesStopped))
      return
    }
    const { path } = command.method
    if (path === KvPrewrite.path && this.parts.others !== undefined) done = reportingReads(request, done, this.runner)
    const mayWrite = path === KvResolveLock.path ? keyFilterOf(request) : undefined
    if (mayWrite !== undefined) done = this.endForeignLock(call, mayWrite, done)
    const findDoubts = request.context?.requestSource === RESOLVER_SOURCE ? undefined : doubtsOf(command)
    if (findDoubts === undefined) this.runner.run(command, request, deadlineMs, done, options)
    else this.runKeepingCommits(call, findDoubts, done)
  }
}
