/**
 * Locks for work that lasts longer than a transaction. A lock is a record of who may work until when:
 *
 *   free ── the lease is written ─▶ held ── the function ends, or the lease is not renewed ─▶ free
 *
 * A process that stops for longer than its lease (a full disk, a suspended machine) can believe that it still has the lock when
 * another process has it already. Only the receiver of its writes can notice that, by the token, which grows with each lease.
 */

import { checkSignal } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import { checkNotLazy, checkOptions } from "@reefkv/client/internal"
import { decodeValue, encodeValue, msOf, tuplesWith } from "@reefkv/format"
import { timeoutText } from "@reefkv/wire/internal"
import { abortWith } from "../common/abortWith.ts"
import type { Lifetime } from "../common/Background.ts"
import type { Clock } from "../common/Clock.ts"
import { changesUnder } from "../common/changes.ts"
import { type Duration, millisOf } from "../common/duration.ts"
import { errorIn, KvError } from "../common/errors.ts"
import { hasTimeLeft, Renewals } from "../common/Renewals.ts"

export interface LockOptions {
  /** How long the lock stays held if this process dies. The lease is renewed while the function runs. */
  readonly ttl: Duration
  /** How long to wait for the lock. Default `"15s"`. */
  readonly wait?: Duration
  /**
   * Stops the wait for the lock: the call fails with `closed`, and the function does not run. If the function is already
   * running, the signal of its lease is aborted, and the lock stays held until the function returns.
   */
  readonly signal?: AbortSignal | undefined
}

export interface Lease {
  /**
   * A fencing token: it is greater than the token of every earlier lease of this lock. A service that remembers the
   * greatest token can reject earlier holders.
   */
  readonly token: bigint
  /**
   * This signal is aborted if the lease could not be renewed. Another process may then hold the lock. It is also aborted
   * by the option `signal`, and when the database closes.
   */
  readonly signal: AbortSignal
}

/** What is stored. It stays when the lock is free, because of the token. */
interface LockRecord {
  readonly token: bigint
  /** Milliseconds since the epoch; 0 if the lock is free. */
  readonly until: number
}

const freeLock: LockRecord = { token: 0n, until: 0 }
export const recordOf = (bytes: Uint8Array | undefined): LockRecord =>
  bytes === undefined ? freeLock : (decodeValue(bytes) as LockRecord)

/** `name` is for errors. Returns what `body` returns, also if the lease was lost meanwhile. */
export const withLock = async <A>(
  store: ByteStore,
  key: Uint8Array,
  name: string,
  options: LockOptions,
  lifetime: Lifetime,
  body: (lease: Lease) => A | Promise<A>
): Promise<A> => {
  checkOptions("lock", options, ["ttl", "wait", "signal"])
  const { signal } = options
  checkSignal("lock", signal)
  const ttlMs = millisOf("ttl", options.ttl, 100)
  const waitMs = millisOf("wait", options.wait ?? "15s", 0)
  if (typeof body !== "function") {
    throw errorIn(`lock ${name}`, "the last argument must be a function")
  }
  const { clock, signal: closing } = lifetime
  const giveUpMs = clock.nowMs() + waitMs
  if (signal?.aborted === true) throw cancelled(name, signal)
  // Ends the wait, and is then the signal of the lease. Its listener is removed, because the program's signal may outlive many calls.
  const aborting = new AbortController()
  const onAbort = (): void => aborting.abort(signal?.reason)
  signal?.addEventListener("abort", onAbort, { once: true })
  const position = joinLine(store, key)
  try {
    if (!position.ready.aborted) await clock.pause(waitMs, AbortSignal.any([position.ready, closing, aborting.signal]))
    closing.throwIfAborted()
    if (aborting.signal.aborted) throw cancelled(name, aborting.signal)
    // A call whose time is over tries once too, but not while a function of this database has the lock: its lease may have ended only
    // because it has blocked the process, and it would run beside this one.
    if (position.isHeldHere()) throw notInTime(name, waitMs)
    const wait = { waitMs, giveUpMs, signal: signal && aborting.signal }
    const { endMs, token } = await acquire(store, key, name, ttlMs, wait, lifetime)
    position.hold()
    const done = new AbortController()
    const lost = new AbortController()
    lost.signal.addEventListener("abort", position.leave)
    const renewing = renew(store, clock, key, token, ttlMs, endMs, done.signal, lost)
    lost.signal.addEventListener("abort", () => aborting.abort(lost.signal.reason))
    abortWith(closing, aborting, AbortSignal.any([done.signal, closing]))
    try {
      // The signal cannot stop a commit, so the lock may have been taken after the abort.
      if (signal?.aborted) throw cancelled(name, signal)
      const result = await body({ token, signal: aborting.signal })
      checkNotLazy(`lock ${name}: the function`, result)
      return result
    } finally {
      done.abort()
      await renewing
      await release(store, key, token)
    }
  } finally {
    signal?.removeEventListener("abort", onAbort)
    position.leave()
  }
}

const cancelled = (name: string, { reason: cause }: AbortSignal): Error =>
  Object.assign(errorIn(`lock ${name}`, "its signal was aborted before the function began", "closed"), { cause })

const notInTime = (name: string, waitMs: number): Error =>
  errorIn(`lock ${name}`, `timed out after ${timeoutText(waitMs)} waiting for the lock`, "deadline")

const tooSlow = (name: string, ttlMs: number): Error =>
  errorIn(
    `lock ${name}`,
    `its ttl of ${ttlMs} ms had almost expired each time the store answered. Raise ttl`,
    "deadline"
  )

interface Wait {
  readonly giveUpMs: number
  readonly waitMs: number
  readonly signal: AbortSignal | undefined
}

interface Acquired {
  readonly token: bigint
  /** When the lease ends, by the clock of the database. */
  readonly endMs: number
}

/** The calls of one database for one lock. */
interface Line {
  /** In the order of their arrival. Its controller wakes a call. */
  readonly calls: Set<AbortController>
  holder: AbortController | undefined
}

const lines = new WeakMap<ByteStore, Map<string, Line>>()

/** Only the first call of a line tries to take the lock. Otherwise each release would start a transaction in every call. */
const joinLine = (store: ByteStore, key: Uint8Array) => {
  const id = Buffer.from(key).toString("latin1")
  const byLock = lines.get(store) ?? new Map<string, Line>()
  const line = byLock.get(id) ?? { calls: new Set(), holder: undefined }
  const call = new AbortController()
  lines.set(store, byLock.set(id, line))
  if (line.calls.add(call).size === 1) call.abort()
  return {
    ready: call.signal,
    isHeldHere: () => line.holder !== undefined,
    hold: (): void => {
      line.holder = call
    },
    leave: (): void => {
      if (!line.calls.delete(call)) return
      if (line.holder === call) line.holder = undefined
      const [first] = line.calls
      if (first === undefined) byLock.delete(id)
      else if (line.holder === undefined) first.abort()
    }
  }
}

const acquire = async (
  store: ByteStore,
  key: Uint8Array,
  name: string,
  ttlMs: number,
  { giveUpMs, signal, waitMs }: Wait,
  { clock, signal: closing }: Lifetime
): Promise<Acquired> => {
  const ended = new AbortController()
  signal?.addEventListener("abort", () => ended.abort(), { once: true })
  // A lock that is free needs no watch.
  let changes: ReturnType<typeof changesUnder> | undefined
  // A lease of this call that arrived too late to be used.
  let lateToken: bigint | undefined
  try {
    for (;;) {
      closing.throwIfAborted()
      let endMs = 0
      const found = await store.transaction(async (txn) => {
        endMs = clock.nowMs() + ttlMs
        const nowMs = msOf(await txn.timestamp())
        const { token, until } = recordOf(await txn.get(key))
        if (until > nowMs && token !== lateToken) return { heldMs: until - nowMs }
        txn.put(key, encodeValue({ token: token + 1n, until: nowMs + ttlMs } satisfies LockRecord))
        return { token: token + 1n }
      }, signal && { signal })
      const leftMs = giveUpMs - clock.nowMs()
      if (found.token !== undefined) {
        if (hasTimeLeft(clock, ttlMs, endMs)) return { token: found.token, endMs }
        if (lateToken !== undefined && leftMs <= 0) throw tooSlow(name, ttlMs)
        lateToken = found.token
        continue
      }
      if (signal?.aborted) throw cancelled(name, signal)
      if (leftMs <= 0) throw notInTime(name, waitMs)
      changes ??= changesUnder(store, tuplesWith(key), { clock, signal: AbortSignal.any([ended.signal, closing]) })
      await changes.next(Math.min(leftMs, found.heldMs + 1))
    }
  } catch (error) {
    if (signal?.aborted !== true) throw error
    if (lateToken !== undefined) await release(store, key, lateToken)
    throw error instanceof KvError && error.reason === "closed" ? cancelled(name, signal) : error
  } finally {
    ended.abort()
  }
}

/** Changes the end of the lease. Returns false if another process has the lock. */
const change = (
  store: ByteStore,
  key: Uint8Array,
  token: bigint,
  until: (nowMs: number) => number,
  timeoutMs?: number
): Promise<boolean> =>
  store.transaction(
    async (txn) => {
      const nowMs = msOf(await txn.timestamp())
      if (recordOf(await txn.get(key)).token !== token) return false
      txn.put(key, encodeValue({ token, until: until(nowMs) } satisfies LockRecord))
      return true
    },
    timeoutMs === undefined ? {} : { timeoutMs }
  )

/** If it fails, the lease ends by itself. */
const release = (store: ByteStore, key: Uint8Array, token: bigint): Promise<boolean> =>
  change(store, key, token, () => 0).catch(() => false)

const renew = async (
  store: ByteStore,
  clock: Clock,
  key: Uint8Array,
  token: bigint,
  ttlMs: number,
  firstEndMs: number,
  done: AbortSignal,
  lost: AbortController
): Promise<void> => {
  const lease = new Renewals(clock, ttlMs, firstEndMs)
  for (;;) {
    await lease.untilDue(done)
    if (done.aborted) return
    if (lease.isOverAfterPause()) break
    // The token shows whether another process has had the lock meanwhile.
    const timeoutMs = lease.begin()
    const isRenewed = await change(store, key, token, (nowMs) => nowMs + ttlMs, timeoutMs).catch(() => undefined)
    if (isRenewed === true) lease.renewed()
    else if (isRenewed === false || lease.isOverAfterFailure()) break
  }
  lost.abort(new KvError({ reason: "deadline", message: "the lease of the lock could not be renewed in time" }))
}
