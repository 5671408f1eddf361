/**
 * The part of the gate for `backup: { durable: true }`: no reply leaves the store if it shows a commit that a restore would lack.
 * docs/decisions/0042-continuous-backup.md gives the reasons.
 *
 *   the deciding request ─▶ its keys are unarchived ─▶ the store commits ─▶ the writer uploads ─▶ all replies about these keys leave
 *
 * It knows a command by its `needs` and `shown`. So a new command that reads is covered, and a new one that writes is refused.
 */

import {
  type BatchReply,
  type BatchRequest,
  type Command,
  type CommandRequest,
  type Done,
  everyCommand,
  type Storage
} from "@reefkv/storage"
import { type cdcpb, errorpb, type kvrpcpb, mapKey, services, TIMESTAMP_MAX } from "@reefkv/wire"
import { asksForOnePhase, CHECK_SOURCE, codeOfText, droppedText } from "@reefkv/wire/internal"
import type { Reservation } from "@reefkv/wire/internal/replies"
import { Effect, type Scope } from "effect"
import { type Reply, regionError, replyTo } from "../gateReplies.ts"
import { type FeedRules, HeldFeed } from "./HeldFeed.ts"
import { Prewritten } from "./Prewritten.ts"
import { type Commit, type Resume, Unarchived } from "./Unarchived.ts"

const pathsOf = (...names: ReadonlyArray<keyof typeof services.Tikv.methods>): ReadonlySet<string> =>
  new Set(names.map((name) => services.Tikv.methods[name].path))

/** They show no value and decide no commit. The log needs some of them to get past locks. */
const passing = pathsOf(
  "KvBatchRollback",
  "KvCheckTxnStatus",
  "KvResolveLock",
  "KVPessimisticRollback",
  "KvScanLock",
  "SplitRegion"
)
/** They change only locks, so they count as reads. */
const locking = pathsOf("KvPessimisticLock", "KvCheckSecondaryLocks", "KvTxnHeartBeat")

/** Clients repeat a waiting call at least twice a second. */
const demandCheckMs = 500

const waitText = (problem: string): string => `with backup.durable the call waits for the archive: ${problem}`
/** Damage of the database does not end by waiting. */
const notYet = (problem: string): Reply =>
  codeOfText(problem) === "damaged" ? never(problem) : replyTo({ isFinal: false, message: waitText(problem) })
const undetermined = (problem: string): Reply =>
  regionError({ message: waitText(problem), undeterminedResult: errorpb.UndeterminedResult.create() })
/** As a region error it leaves a call `undetermined` that has sent the request before. */
const never = (message: string): Reply =>
  regionError({ message, flashbackInProgress: errorpb.FlashbackInProgress.create() })
const notLogged = never(
  "backup.durable refuses raw writes and range deletions, because the log of the archive does not have them. Use a collection or a transaction"
)
const lostText = "this database has lost the archive to another one"

/** The timestamp at which a request looks at the history. */
const readTsOf = (request: object): bigint =>
  "version" in request && typeof request.version === "bigint" && request.version > 0n ? request.version : TIMESTAMP_MAX

/** The members of a store that show data. */
export type Doors = Pick<Storage, "openFeed" | "run" | "runBatched">

/** A prewrite or a commit on its way through the barrier. */
interface Write {
  readonly storage: Storage
  readonly send: (request: BatchRequest, done: Done<BatchReply>) => void
  readonly done: Done<BatchReply>
  readonly answer: (reply: Reply) => void
}

export class CommitBarrier implements FeedRules {
  readonly feeds = new Set<HeldFeed>()
  floorTs = 0n
  /** False until the archive is known to have all that the store had at its start. Until then the store shows nothing. */
  isConfirmed = false
  /** The problem of the backup, for the errors of calls while no writer runs. */
  explain = (): string | undefined => undefined
  private readonly unarchived = new Unarchived()
  private readonly prewritten = new Prewritten()
  /** Counts the requests that cannot succeed without a working writer. */
  private demands = 0
  private archivedTs = 0n
  /** The newest commit. */
  private awaitedTs = 0n
  /** A timestamp after all commits of earlier owners. */
  private startTs: bigint | undefined
  private writer: { readonly wake: () => void; problem: string | undefined } | undefined

  /** True if the store has no commit that the archive lacks, and no transaction that could make one. */
  get isClean(): boolean {
    return this.isConfirmed && this.unarchived.commits.size === 0 && this.prewritten.isEmpty
  }

  /** True if a commit waits for a round of the writer. */
  get isWaiting(): boolean {
    return this.problem === undefined && this.awaitedTs > this.archivedTs
  }

  /** Why a wait would not end soon. */
  private get problem(): string | undefined {
    if (this.writer !== undefined) return this.writer.problem
    return this.explain() ?? (this.isConfirmed ? lostText : "the database compares its data with it")
  }

  /** Returns after the next request that needs the writer, and not before `demandCheckMs`. It ends the long pauses after a failure. */
  readonly awaitDemand: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const before = this.demands
    while (this.demands === before) yield* Effect.sleep(demandCheckMs)
  })

  /** A call waits for the archive before it has sent a request to the store. */
  onDemand(): void {
    this.demands++
  }

  /** A writer runs until the scope closes. */
  attach(wake: () => void): Effect.Effect<void, never, Scope.Scope> {
    const set = (writer: CommitBarrier["writer"]) =>
      Effect.sync(() => {
        this.writer = writer
        this.unarchived.endWaits("its writer has stopped")
      })
    return Effect.acquireRelease(set({ wake, problem: "its writer is starting" }), () => set(undefined))
  }

  /** While the writer has a problem, clients repeat their requests instead of waiting here, so their errors name it. */
  onProblem(problem: string | undefined): void {
    if (this.writer !== undefined) this.writer.problem = problem
    if (problem !== undefined) this.unarchived.endWaits(problem)
  }

  /** The writer has taken a new timestamp. */
  onRound(ts: bigint): void {
    this.startTs ??= ts
    for (const commit of this.unarchived.commits.values()) if (commit.ts === "unknown") commit.ts = ts
  }

  /** The writer has waited in vain for locks to go. */
  onStall(): void {
    if (this.isWaiting) this.prewritten.onStall(this.awaitedTs)
  }

  /** A restore has all commits up to this timestamp. */
  onArchived(ts: bigint): void {
    this.archivedTs = ts
    this.isConfirmed ||= this.startTs !== undefined && ts >= this.startTs
    for (const commit of [...this.unarchived.commits.values()]) {
      if (typeof commit.ts === "bigint" && commit.ts <= ts) this.unarchived.remove(commit)
    }
    for (const feed of [...this.feeds]) feed.resume()
  }

  /** Old versions before this timestamp can be of commits that were dropped. `WriteGate.staleBeforeTs` must not be lower. */
  raiseFloor(ts: bigint): void {
    if (ts <= this.floorTs) return
    this.floorTs = ts
    this.prewritten.forgetBefore(ts)
    for (const feed of [...this.feeds]) feed.fail(lostText)
  }

  /** No writer runs, and the store has a state of the archive. */
  onFollowing(): void {
    for (const commit of this.unarchived.commits.values()) this.unarchived.remove(commit)
    this.isConfirmed = true
    for (const feed of [...this.feeds]) feed.resume()
  }

  mayShow({ events }: cdcpb.ChangeDataEvent): boolean {
    const isUnarchived = ({ startTs }: cdcpb.Event_Row): boolean => this.unarchived.commits.has(startTs)
    return (
      this.isConfirmed &&
      !events.some(({ event }) => event?.case === "entries" && event.value.entries.some(isUnarchived))
    )
  }

  wrap(storage: Storage): Doors {
    const members = new Map<
      string,
      (member: BatchRequest, deadlineMs: number, done: Done<BatchReply>, reservation?: Reservation) => void
    >()
    everyCommand((command, batch) => {
      if (batch === undefined) return
      members.set(batch.case, (member, deadlineMs, done, reservation) => {
        const send: Write["send"] = (request, onReply) =>
          storage.runBatched(request, deadlineMs, onReply, undefined, reservation)
        const answer: Write["answer"] = (reply) => done(batch.replyWith(reply(command)))
        if (member.case === "prewrite") return this.prewrite(member.value, { answer, done, send, storage })
        if (member.case === "commit") return this.commit(member.value, { answer, done, send, storage })
        if (member.case === "batchRollback") this.prewritten.forget(member.value.startVersion)
        // With this request a client looks its own commit up.
        if (member.case === "checkSecondaryLocks" && member.value.startVersion < this.floorTs)
          return answer(never(lostText))
        this.read(
          command,
          batch.requestOf(member)!,
          (onReply) => send(member, (reply) => onReply(batch.responseOf(reply))),
          (response) => done(batch.replyWith(response))
        )
      })
    })
    return {
      run: (command, request, deadlineMs, done, trace, reservation) =>
        this.read(
          command,
          request,
          (onReply) => storage.run(command, request, deadlineMs, onReply, trace, reservation),
          done
        ),
      runBatched: (member, deadlineMs, done, _instead, reservation) => {
        members.get(member.case)?.(member, deadlineMs, done, reservation)
        return members.has(member.case)
      },
      openFeed: (output) => new HeldFeed(storage, output, this)
    }
  }

  private after(commits: ReadonlyArray<Commit>, resume: Resume): void {
    if (commits.length > 0) this.demands++
    if (commits.length === 0) resume()
    else if (this.problem !== undefined) resume(this.problem)
    else this.unarchived.wait(commits, resume)
  }

  /** Every command except prewrites and commits. */
  private read<Request extends CommandRequest, Response>(
    command: Command<Request, Response>,
    request: Request,
    send: (done: Done<Response>) => void,
    done: Done<Response>
  ): void {
    const answer: Write["answer"] = (reply) => done(reply(command))
    const { path } = command.method
    if (passing.has(path)) return void send(done)
    const needs = command.needs(request)
    if (needs.right !== "read" && !locking.has(path)) return void answer(notLogged)
    // Such a read leads only to a conflict or to a later commit. Its transaction has locks, so it must not wait.
    if (request.context?.requestSource === CHECK_SOURCE) {
      this.prewritten.onProgress(request.context.resolvedLocks[0] ?? 0n)
      return void send(done)
    }
    if (!this.isConfirmed || locking.has(path)) this.demands++
    // That stops heartbeats too, so no transaction of the last owner keeps the writer from its first round.
    if (!this.isConfirmed) return void answer(notYet(this.problem ?? "its writer is starting"))
    const { floorTs } = this
    const readTs = readTsOf(request)
    if (readTs < floorTs) return void answer((refusing) => refusing.refused(droppedText))
    send((reply) =>
      this.after(this.unarchived.shownBy(command.shown?.(request, reply) ?? needs, readTs), (problem) => {
        if (problem === undefined && floorTs === this.floorTs) done(reply)
        else answer(notYet(problem ?? lostText))
      })
    )
  }

  private prewrite(request: kvrpcpb.PrewriteRequest, write: Write): void {
    const { mutations, startVersion } = request
    const { problem, writer } = this
    this.demands++
    if (this.unarchived.commits.has(startVersion)) return void write.answer(notYet(problem ?? "an upload is under way"))
    // Without a writer the policy of the gate answers, which then asks for the archive.
    if (writer !== undefined && (!this.isConfirmed || (problem !== undefined && !this.prewritten.has(startVersion)))) {
      return void write.answer(notYet(problem ?? "its writer is starting"))
    }
    const keys = mutations.map(({ key }) => key)
    const commit = asksForOnePhase(request) ? this.unarchived.add(startVersion, keys.map(mapKey)) : undefined
    // An async commit is decided by its locks, which the log does not have. The client then commits in two phases.
    write.send({ case: "prewrite", value: { ...request, useAsyncCommit: false, secondaries: [] } }, (reply) => {
      if (reply.case !== "prewrite") throw new Error(`a prewrite was answered with ${reply.case}`)
      const { errors, minCommitTs, onePcCommitTs, regionError } = reply.value
      const ts = onePcCommitTs || minCommitTs
      if (commit !== undefined && this.decide(commit, ts, regionError, reply, write)) return
      if (ts === 0n && regionError === undefined)
        this.prewritten.onPrewrite(write.storage, request, errors.length === 0)
      const showsKeys = errors.some(({ conflict, locked }) => (conflict ?? locked) === undefined)
      this.after(showsKeys ? this.unarchived.shownBy({ keys }, TIMESTAMP_MAX) : [], (problem) =>
        problem === undefined ? write.done(reply) : write.answer(notYet(problem))
      )
    })
  }

  private commit(request: kvrpcpb.CommitRequest, write: Write): void {
    const { commitVersion, startVersion } = request
    const member: BatchRequest = { case: "commit", value: request }
    if (startVersion < this.floorTs) return void write.answer(never(lostText))
    if (this.unarchived.commits.has(startVersion))
      return void write.answer(notYet(this.problem ?? "an upload is under way"))
    // The log has passed its locks, so it is a repetition, or is for the other keys.
    if (commitVersion <= this.archivedTs) return void write.send(member, write.done)
    if (this.writer === undefined)
      return void write.answer(this.isConfirmed ? never(lostText) : notYet("its writer is starting"))
    const commit = this.unarchived.add(startVersion, this.prewritten.namesOf(startVersion))
    write.send(member, (reply) => {
      if (reply.case !== "commit") throw new Error(`a commit was answered with ${reply.case}`)
      const { error, regionError } = reply.value
      const ts = (error ?? regionError) === undefined ? commitVersion : 0n
      if (ts !== 0n) this.prewritten.commit(request)
      if (!this.decide(commit, ts, regionError, reply, write)) write.done(reply)
    })
  }

  /** Returns true if it holds the reply back. `ts` is 0n if the store has reported no commit. */
  private decide(
    commit: Commit,
    ts: bigint,
    error: errorpb.Error | undefined,
    reply: BatchReply,
    write: Write
  ): boolean {
    const isUnknown = error?.undeterminedResult !== undefined
    if (ts <= this.archivedTs && !isUnknown) {
      this.unarchived.remove(commit)
      if (ts !== 0n) for (const feed of [...this.feeds]) feed.resume()
      return false
    }
    commit.ts = isUnknown ? "unknown" : ts
    const awaitedTs = isUnknown ? this.archivedTs + 1n : ts
    if (awaitedTs > this.awaitedTs) this.awaitedTs = awaitedTs
    this.writer?.wake()
    this.after([commit], (problem) => (problem === undefined ? write.done(reply) : write.answer(undetermined(problem))))
    return true
  }
}
