/**
 * The reads with the commands that every store knows. They wait for locks and resolve them, and on TiKV they check that
 * the versions at their timestamp are still kept.
 */
import { type kvrpcpb, mapKey, printable } from "@reefkv/wire"
import { Effect } from "effect"
import { type Block, type BlockSince, blockCommand, blockOf } from "../../backup/blocks.ts"
import { own } from "../../contract/Bytes.ts"
import { KvError } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import { entriesIn, firstSize, pageLimitOf, readSized, restOf, withEnd } from "../../scan/pages.ts"
import { ReadAhead } from "../../scan/ReadAhead.ts"
import { isKnownToHave, learnAbility } from "../../servers/abilities.ts"
import { Backoff } from "../../time/backoff.ts"
import { refusalOf } from "../contract/txnErrors.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import {
  batchGetCommand,
  commitTsCommand,
  getCommand,
  plainRead,
  type ReadPoint,
  reading,
  scanCommand,
  type TxnPageOptions
} from "../requests/commands.ts"
import { Cursor, pageEntriesMax } from "./Cursor.ts"
import type { Page, PageRequest, Values } from "./Reader.ts"
import type { ReadOptions, ReadParts } from "./ReadParts.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

/** The maximum number of keys in one request of a count or a peek. */
const pageKeys = 2_048
const countLimitMax = 2 ** 32 - 1
/**
 * A read resolves the locks of this many transactions before it tries again, and then twice as many each time. The other
 * locks are usually gone by then, and asking about each would cost two requests.
 */
const firstResolvedTxns = 2

const noLocks = plainRead(0n)

/** The answer to one attempt. Without errors the attempt has succeeded, even if its result is undefined. */
interface Answer<A> {
  readonly errors: ReadonlyArray<kvrpcpb.KeyError>
  readonly result?: A
}
type Value = Uint8Array | undefined

export const answerOfGet = ({ error, notFound, value }: kvrpcpb.GetResponse): Answer<Value> =>
  error === undefined ? { errors: [], result: notFound ? undefined : value } : { errors: [error] }

export class OrdinaryReads {
  private readonly parts: ReadParts
  private readonly clearLocks: ClearLocks
  private readonly ts: ReadTimestamp
  private readonly options: ReadOptions
  /** The transactions whose locks later reads pass (see `ReadPoint`). Most snapshots never need these sets. */
  private passed: { readonly ignored: Set<bigint>; readonly committed: Set<bigint> } | undefined

  constructor(parts: ReadParts, clearLocks: ClearLocks, ts: ReadTimestamp, options: ReadOptions = {}) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.ts = ts
    this.options = options
    const ownTs = options.validation?.ownTs
    if (ownTs !== undefined) this.passed = { ignored: new Set([ownTs]), committed: new Set() }
  }

  pointAt(ts: bigint): ReadPoint {
    const { committed, ignored } = this.passed ?? noLocks
    const { routing } = this.parts
    const { isReplicaRead = false, isStale = false, validation } = this.options
    const isCheck = validation?.isCheck === true && routing.stores.isEmbedded === true
    const isStaleOnce = isStale && !isKnownToHave(routing, "staleReadsAtLeader")
    return { ts, ignored, committed, isCheck, isReplicaRead, isStale, isStaleOnce }
  }

  /** True if the answer needs neither another attempt nor the check of the kept history. */
  isFinal({ errors }: Answer<unknown>): boolean {
    return errors.length === 0 && !this.parts.kept.needsCheck(this.ts.knownSinceMs)
  }

  /** `first` is the answer to the first attempt, if the caller has made that. */
  get(key: Uint8Array, deadlineMs: number, first?: Answer<Value>): Effect.Effect<Value, KvError> {
    const { codec, runner } = this.parts.routing
    const ask = (at: ReadPoint) =>
      Effect.map(runner.runUntil(getCommand(codec, key, at), deadlineMs), ({ reply }) => answerOfGet(reply.value))
    return this.reading(ask, deadlineMs, first)
  }

  batchGet(keys: ReadonlyArray<Uint8Array>, deadlineMs: number): Effect.Effect<Values, KvError> {
    const { codec } = this.parts.routing
    const found = new Map<string, Uint8Array>()
    let left: ReadonlyArray<KeyItem> = keys.map((key) => ({ key }))
    const ask = (at: ReadPoint) => {
      const errors: Array<kvrpcpb.KeyError> = []
      const locked: Array<KeyItem> = []
      const asked = this.parts.each(
        left,
        deadlineMs,
        (group) => batchGetCommand(codec, group, at, pageLimitOf(this.parts.routing)),
        ({ value: { error, pairs } }, taken) => {
          // TiKV refuses the whole batch if one of its keys is being committed, so all keys must be read again.
          if (error?.locked !== undefined) {
            errors.push(error)
            locked.push(...taken)
            return undefined
          }
          if (error !== undefined) return refusalOf(error)
          for (const pair of pairs) {
            if (pair.error === undefined) found.set(mapKey(codec.decodeKey(pair.key)), pair.value)
            else {
              errors.push(pair.error)
              if (pair.error.locked !== undefined) locked.push({ key: codec.decodeKey(pair.error.locked.key) })
            }
          }
          return undefined
        },
        { shrink: true, cutOf: ({ value }) => value.cut }
      )
      return Effect.map(asked, () => {
        left = locked
        return { errors }
      })
    }
    return Effect.map(this.reading(ask, deadlineMs), () => keys.map((key) => found.get(mapKey(key))))
  }

  page(request: PageRequest, deadlineMs: number): Effect.Effect<Page, KvError> {
    const { form, limit, range, reverse } = request
    const { routing } = this.parts
    if (form === "count") return this.count(request, deadlineMs)
    if (form === "peek")
      return Effect.flatMap(learnAbility(routing, "readableScans", deadlineMs), (showsReadable) =>
        this.scan(range, { limit: Math.min(limit, pageKeys), reverse, keysOnly: true, showsReadable }, deadlineMs)
      )
    const keysOnly = form === "keys"
    const cursor = request.cursor ?? new Cursor(range, limit, reverse)
    const ahead: NonNullable<Cursor["ahead"]> = cursor.ahead ?? {
      pages: new ReadAhead(routing.locator, reverse, (part, size) =>
        this.scan(part, { limit: size, reverse, keysOnly }, ahead.deadlineMs)
      ),
      deadlineMs
    }
    cursor.ahead = ahead
    ahead.deadlineMs = deadlineMs
    const size = Math.min(limit, cursor.size ?? firstSize(routing, pageEntriesMax, keysOnly))
    const sized = readSized(size, pageEntriesMax, (asked) => ahead.pages.page(range, asked))
    return Effect.map(sized, ({ nextSize, page: { entries, rest } }) => {
      cursor.size = nextSize
      cursor.isSparse = entries.length < size / 4
      return { entries, count: entries.length, rest }
    })
  }

  /** Current ReefKV stores count the keys themselves. TiKV and older stores return the keys, and the client counts them. */
  private count({ limit, range, reverse }: PageRequest, deadlineMs: number): Effect.Effect<Page, KvError> {
    return Effect.flatMap(learnAbility(this.parts.routing, "countedScans", deadlineMs), (storesCount) => {
      const countLimit = storesCount ? Math.min(limit, countLimitMax) : 0
      // A validating read asks TiKV for a full page, because TiKV counts locks against the limit. If each validation
      // saw only the first lock, concurrent transactions would abort one after the other.
      const keys = this.options.validation?.giveWay === undefined || storesCount ? Math.min(limit, pageKeys) : pageKeys
      return this.scan(range, { limit: keys, reverse, keysOnly: true, countLimit }, deadlineMs)
    })
  }

  /** Returns the commit timestamp of the key's value, or undefined if the key has no value. */
  commitTsOf(key: Uint8Array, deadlineMs: number): Effect.Effect<bigint | undefined, KvError> {
    const { codec, runner } = this.parts.routing
    const ask = (at: ReadPoint) =>
      Effect.map(runner.runUntil(commitTsCommand(codec, key, at), deadlineMs), ({ reply }) => {
        const { commitTs, error, notFound } = reply.value
        return error === undefined ? { errors: [], result: notFound ? undefined : commitTs } : { errors: [error] }
      })
    return this.reading(ask, deadlineMs)
  }

  block(range: Range, since: BlockSince | undefined, deadlineMs: number): Effect.Effect<Block, KvError> {
    const { codec, runner } = this.parts.routing
    const ask = (at: ReadPoint) => {
      const command = blockCommand(codec, range, { isRaw: false, ts: at.ts }, since, (region) => reading(region, at))
      return Effect.map(runner.runUntil(command, deadlineMs), ({ region, reply: { value } }) => {
        const { errors } = value
        return errors.length > 0 ? { errors } : { errors, result: blockOf(codec, range, region, value) }
      })
    }
    return this.reading(ask, deadlineMs)
  }

  /** Reads one page from one region. The page ends before the first locked key. */
  private scan(range: Range, options: TxnPageOptions, deadlineMs: number): Effect.Effect<Page, KvError> {
    const { routing } = this.parts
    const { codec, runner } = routing
    const send = (at: ReadPoint) =>
      withEnd(routing, range, options.reverse, deadlineMs, (asked) =>
        runner.runUntil(scanCommand(codec, asked, at, options, pageLimitOf(routing)), deadlineMs)
      )
    const ask = (at: ReadPoint) =>
      Effect.flatMap(send(at), ({ region, reply }): Effect.Effect<Answer<Page>, KvError> => {
        const { counted, cut, error } = reply.value
        if (error !== undefined) return Effect.succeed({ errors: [error] })
        const entries = entriesIn(codec, reply.value)
        if (entries instanceof KvError) return Effect.fail(entries)
        const isFull = cut !== undefined && !entries.endsAtError
        const isCut = isFull || entries.endsAtError || (counted?.isCut ?? entries.length >= options.limit)
        const last =
          counted?.isCut === true ? own(codec.decodeKey(counted.lastKey)) : entries.copyOfKey(entries.length - 1)
        // The first pair is locked. Return the lock errors, so that the locks are resolved and the page is read again.
        if (isCut && last === undefined)
          return Effect.succeed({ errors: reply.value.pairs.flatMap((pair) => pair.error ?? []) })
        const rest = restOf(range, region, isCut ? last : undefined, options.reverse)
        return Effect.succeed({
          errors: [],
          result: { entries, count: counted?.count ?? entries.length, rest, isFull }
        })
      })
    return this.reading(ask, deadlineMs)
  }

  /**
   * Repeats `ask` until it has a result. Between attempts it resolves the locks that blocked the read, and backs off if
   * a lock is still held. The timestamp must be known.
   */
  private reading<A>(
    ask: (at: ReadPoint) => Effect.Effect<Answer<A>, KvError>,
    deadlineMs: number,
    first?: Answer<A>
  ): Effect.Effect<A, KvError> {
    const { clearLocks, parts } = this
    const ts = this.ts.known as bigint
    const backoff = new Backoff()
    let resolvedTxns = firstResolvedTxns
    const onAnswer = (answer: Answer<A>): Effect.Effect<A, KvError> =>
      this.isFinal(answer)
        ? Effect.succeed(answer.result as A)
        : Effect.flatMap(parts.kept.check(ts, this.ts.knownSinceMs, deadlineMs), () => onChecked(answer))
    const onChecked = ({ errors, result }: Answer<A>): Effect.Effect<A, KvError> => {
      if (errors.length === 0) return Effect.succeed(result as A)
      const other = errors.find(({ locked }) => locked === undefined)
      if (other !== undefined) return Effect.fail(refusalOf(other))
      const locks = errors.flatMap(({ locked }) => locked ?? [])
      this.passed ??= { ignored: new Set(), committed: new Set() }
      const { committed, ignored } = this.passed
      const conflict = this.options.validation?.giveWay?.(locks)
      if (conflict !== undefined) return Effect.fail(conflict)
      const byTxn = [...Map.groupBy(locks, ({ lockVersion }) => lockVersion).values()]
      const chosen = byTxn.slice(0, resolvedTxns).flat()
      if (byTxn.length > resolvedTxns) resolvedTxns *= 2
      return Effect.flatMap(clearLocks(chosen, ts, deadlineMs), (cleared) => {
        for (const startTs of cleared.ignored) ignored.add(startTs)
        for (const startTs of cleared.committed) committed.add(startTs)
        const { hasWaited, held } = cleared
        if (held === undefined || hasWaited) return attempt
        return Effect.andThen(
          parts.pause(backoff, deadlineMs, () => stillLocked(held)),
          attempt
        )
      })
    }
    // Call `ask` anew for each attempt, because each call collects its own errors.
    const attempt = Effect.suspend(() => Effect.flatMap(ask(this.pointAt(ts)), onAnswer))
    return first === undefined ? attempt : onAnswer(first)
  }
}

const stillLocked = ({ key, lockVersion }: kvrpcpb.LockInfo): KvError =>
  new KvError({
    reason: "deadline",
    message: `transaction: timed out while ${printable(key)} was locked by transaction ${lockVersion}`
  })
