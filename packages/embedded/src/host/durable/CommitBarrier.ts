/**
 * The part of the write gate for `backup: { durable: true }`. It holds back every reply that reveals a commit which is
 * not in the backup archive yet. docs/internals/decisions/0042-continuous-backup.md gives the reasons.
 *
 *   the committing request arrives ─▶ its keys count as unarchived ─▶ the store commits
 *     ─▶ the backup writer uploads the commit ─▶ all replies about these keys are released
 *
 * The barrier classifies a command by its `needs` and `shown`. So a new read command is covered automatically, and a
 * new write command is refused.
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
import type { Reservation } from "@reefkv/wire"
import {
  asksForOnePhase,
  CHECK_SOURCE,
  type cdcpb,
  codeOfText,
  droppedText,
  errorpb,
  type kvrpcpb,
  mapKey,
  services,
  TIMESTAMP_MAX
} from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { type Reply, regionError, replyTo } from "../gateReplies.ts"
import { type FeedRules, HeldFeed } from "./HeldFeed.ts"
import { Prewritten } from "./Prewritten.ts"
import { type Commit, type Resume, Unarchived } from "./Unarchived.ts"

const pathsOf = (...names: ReadonlyArray<keyof typeof services.Tikv.methods>): ReadonlySet<string> =>
  new Set(names.map((name) => services.Tikv.methods[name].path))

/**
 * The commands that bypass the barrier, because they reveal no value and decide no commit. The backup's log needs some
 * of them to resolve locks.
 */
const passing = pathsOf(
  "KvBatchRollback",
  "KvCheckTxnStatus",
  "KvResolveLock",
  "KVPessimisticRollback",
  "KvScanLock",
  "SplitRegion"
)
/** The commands that change only locks. They are treated as reads. */
const locking = pathsOf("KvPessimisticLock", "KvCheckSecondaryLocks", "KvTxnHeartBeat")

/** The polling interval of `awaitDemand`. Clients retry a waiting call at least this often. */
const demandCheckMs = 500

const waitText = (problem: string): string => `with backup.durable the call waits for the archive: ${problem}`
/**
 * A reply that makes the client retry. If the problem is damage to the database, the reply is final, because waiting
 * does not help.
 */
const notYet = (problem: string): Reply =>
  codeOfText(problem) === "damaged" ? never(problem) : replyTo({ isFinal: false, message: waitText(problem) })
const undetermined = (problem: string): Reply =>
  regionError({ message: waitText(problem), undeterminedResult: errorpb.UndeterminedResult.create() })
/**
 * A final refusal. It is sent as a region error, so that a call which has already sent the request once ends as
 * `undetermined`.
 */
const never = (message: string): Reply =>
  regionError({ message, flashbackInProgress: errorpb.FlashbackInProgress.create() })
const notLogged = never(
  "backup.durable refuses raw writes and range deletions, because the log of the archive does not have them. Use a collection or a transaction"
)
const lostText = "this database has lost the archive to another one"

/** Returns the timestamp at which a request reads, or `TIMESTAMP_MAX` if it has none. */
const readTsOf = (request: object): bigint =>
  "version" in request && typeof request.version === "bigint" && request.version > 0n ? request.version : TIMESTAMP_MAX

/** The methods of `Storage` through which data can reach a client. */
export type DataMethods = Pick<Storage, "openFeed" | "run" | "runBatched">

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
  /**
   * True once the archive is known to contain everything that the store had at its start. Until then the store reveals
   * no data.
   */
  isConfirmed = false
  /** Returns the backup's current problem, which the errors of calls report while no backup writer runs. */
  explain = (): string | undefined => undefined
  private readonly unarchived = new Unarchived()
  private readonly prewritten = new Prewritten()
  /** Counts the requests that cannot succeed without a working backup writer. */
  private demands = 0
  private archivedTs = 0n
  /** The timestamp of the newest commit, which the archive must reach. */
  private awaitedTs = 0n
  /** The timestamp of the writer's first round. It is later than all commits of earlier owners. */
  private startTs: bigint | undefined
  private writer: { readonly wake: () => void; problem: string | undefined } | undefined

  /** True if the store has no commit that the archive lacks, and no transaction that could make one. */
  get isClean(): boolean {
    return this.isConfirmed && this.unarchived.commits.size === 0 && this.prewritten.isEmpty
  }

  /** True if a commit waits for the backup writer's next upload. */
  get isWaiting(): boolean {
    return this.problem === undefined && this.awaitedTs > this.archivedTs
  }

  /** Why waiting for the archive would not end soon, or undefined if the writer works. */
  private get problem(): string | undefined {
    if (this.writer !== undefined) return this.writer.problem
    return this.explain() ?? (this.isConfirmed ? lostText : "the database compares its data with it")
  }

  /**
   * Waits for the next request that needs the backup writer, but at least `demandCheckMs`. The backup uses this to cut
   * its backoff short after a failure.
   */
  readonly awaitDemand: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const before = this.demands
    while (this.demands === before) yield* Effect.sleep(demandCheckMs)
  })

  /**
   * Wakes `awaitDemand` for a caller that needs the archive but does not pass this barrier, such as a transaction that
   * waits for a standby to catch up.
   */
  onDemand(): void {
    this.demands++
  }

  /** Registers a running backup writer until the scope closes. `wake` is called when a commit needs an upload. */
  attach(wake: () => void): Effect.Effect<void, never, Scope.Scope> {
    const set = (writer: CommitBarrier["writer"]) =>
      Effect.sync(() => {
        this.writer = writer
        this.unarchived.endWaits("its writer has stopped")
      })
    return Effect.acquireRelease(set({ wake, problem: "its writer is starting" }), () => set(undefined))
  }

  /**
   * Sets or clears the writer's problem. While there is a problem, requests are not held here but retried by their
   * clients, so that a timeout error can name the problem.
   */
  onProblem(problem: string | undefined): void {
    if (this.writer !== undefined) this.writer.problem = problem
    if (problem !== undefined) this.unarchived.endWaits(problem)
  }

  /**
   * Called when the writer begins a round at timestamp `ts`. Commits with an unknown outcome are assigned that
   * timestamp.
   */
  onRound(ts: bigint): void {
    this.startTs ??= ts
    for (const commit of this.unarchived.commits.values()) if (commit.ts === "unknown") commit.ts = ts
  }

  /** Called when a round of the writer made no progress, because locks held it up. */
  onStall(): void {
    if (this.isWaiting) this.prewritten.onStall(this.awaitedTs)
  }

  /** Called when the archive has all commits up to `ts`. Releases the replies and feeds that waited for them. */
  onArchived(ts: bigint): void {
    this.archivedTs = ts
    this.isConfirmed ||= this.startTs !== undefined && ts >= this.startTs
    for (const commit of [...this.unarchived.commits.values()]) {
      if (typeof commit.ts === "bigint" && commit.ts <= ts) this.unarchived.remove(commit)
    }
    for (const feed of [...this.feeds]) feed.resume()
  }

  /**
   * Forbids reads and feeds before `ts`, because older versions may belong to commits that were dropped.
   * `WriteGate.staleBeforeTs` must be at least `ts`.
   */
  raiseFloor(ts: bigint): void {
    if (ts <= this.floorTs) return
    this.floorTs = ts
    this.prewritten.forgetBefore(ts)
    for (const feed of [...this.feeds]) feed.fail(lostText)
  }

  /** Called when the store follows the archive without a writer of its own, so all its data is archived. */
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

  wrap(storage: Storage): DataMethods {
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
        // A client uses this request to look up the outcome of its own commit. Before the floor, that commit may have
        // been dropped.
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
      run: (command, request, deadlineMs, done, options) =>
        this.read(command, request, (onReply) => storage.run(command, request, deadlineMs, onReply, options), done),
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

  /**
   * Handles every command except prewrites and commits. A read's reply is held until the commits that it may reveal are
   * archived.
   */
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
    // Let a transaction's validation read pass. The program never sees its result, which leads only to a conflict or to
    // a later commit. The read must not wait, because its transaction holds locks.
    if (request.context?.requestSource === CHECK_SOURCE) {
      this.prewritten.onProgress(request.context.resolvedLocks[0] ?? 0n)
      return void send(done)
    }
    if (!this.isConfirmed || locking.has(path)) this.demands++
    // This also rejects transaction heartbeats, so that the locks from the previous owner expire and cannot block the
    // writer's first round.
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
    // If no writer runs, pass the request on: the gate's policy answers it, and requests the archive from its holder.
    if (writer !== undefined && (!this.isConfirmed || (problem !== undefined && !this.prewritten.has(startVersion)))) {
      return void write.answer(notYet(problem ?? "its writer is starting"))
    }
    const keys = mutations.map(({ key }) => key)
    const commit = asksForOnePhase(request) ? this.unarchived.add(startVersion, keys.map(mapKey)) : undefined
    // Disable async commit, because it is decided by locks, which the backup's log does not contain. The client falls
    // back to two-phase commit.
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
    // The archive is already past this commit, so the request is a retry, or commits the secondary keys.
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

  /**
   * Handles the store's reply to a committing request. Returns true if the reply is held until the commit is archived.
   * `ts` is the commit timestamp, or 0n if the store has reported no commit.
   */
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
