/**
 * Runs two engines behind one interface, to compare them. Every call is made on both engines. It throws if the results
 * differ, and otherwise returns the first engine's result. Size estimates may differ, and are only checked for
 * validity.
 */
import { Effect, Exit, Scope } from "effect"
import type { ColumnFamily } from "../ColumnFamily.ts"
import type { EngineService, ReadView, ScanOptions, Visit } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import type { GroupLog, LogEntry, RaftLogService } from "../RaftLog.ts"
import { batchOf } from "./arbitraries.ts"
import { hex } from "./NaiveState.ts"

/** The result of a call as text for comparison: the value, the reason of an EngineError, or "defect". */
type Outcome<A> = { readonly text: string; readonly take: () => A }

const outcomeOf = <A>(call: () => A, print: (answer: A) => string): Outcome<A> => {
  try {
    const answer = call()
    return { text: print(answer), take: () => answer }
  } catch (error) {
    const text = error instanceof EngineError ? `EngineError ${error.reason}` : "defect"
    return {
      text,
      take: () => {
        throw error
      }
    }
  }
}

const differ = (what: string, a: string, b: string): Error =>
  new Error(`mirror: ${what}: the first answered ${clip(a)}, the second ${clip(b)}`)
const clip = (text: string): string => (text.length > 400 ? `${text.slice(0, 400)}… (${text.length} characters)` : text)

const both = <A>(what: string, a: () => A, b: () => A, print: (answer: A) => string): A => {
  const first = outcomeOf(a, print)
  const second = outcomeOf(b, print)
  if (first.text !== second.text) throw differ(what, first.text, second.text)
  return first.take()
}

const bothEffects = (
  what: string,
  a: Effect.Effect<void, EngineError>,
  b: Effect.Effect<void, EngineError>
): Effect.Effect<void, EngineError> =>
  Effect.gen(function* () {
    const first = yield* Effect.exit(a)
    const second = yield* Effect.exit(b)
    const texts = [first, second].map(exitText)
    if (texts[0] !== texts[1]) throw differ(what, texts[0]!, texts[1]!)
    return yield* first
  })

const exitText = (exit: Exit.Exit<void, EngineError>): string => {
  if (Exit.isSuccess(exit)) return "success"
  for (const reason of exit.cause.reasons) if (reason._tag === "Fail") return `EngineError ${reason.error.reason}`
  return "defect"
}

const printValue = (value: Uint8Array | undefined): string => (value === undefined ? "absent" : hex(value))

const mirrorView = (a: ReadView, b: ReadView): ReadView => ({
  get: (cf, key) =>
    both(
      `get ${cf} ${hex(key)}`,
      () => a.get(cf, key),
      () => b.get(cf, key),
      printValue
    ),
  getMany: (cf, keys) =>
    both(
      `getMany ${cf} of ${keys.length}`,
      () => a.getMany(cf, keys),
      () => b.getMany(cf, keys),
      (values) => values.map(printValue).join()
    ),
  // First compare complete scans of both. Then call the visitor in a scan of the first engine, within a scan of the second,
  // so that both engines reject a visitor that writes.
  scan: (cf, options, visit) => {
    const entries = both(
      `scan ${cf} ${printScan(options)}`,
      () => collect(a, cf, options),
      () => collect(b, cf, options),
      (list) => list.map(([key, value]) => `${hex(key)}=${hex(value)}`).join()
    )
    if (entries.length === 0) return
    b.scan(cf, { ...options, limit: 1 }, () => {
      a.scan(cf, options, visit)
    })
  },
  // Ask only the first engine, because one engine may have the row cached while the other does not.
  firstVersion: (key, derive) => a.firstVersion?.(key, derive)
})

const printScan = ({ end, keyOnly, limit, reverse, start }: ScanOptions): string =>
  `[${hex(start)}, ${hex(end)}) limit ${limit}${reverse === true ? " reverse" : ""}${keyOnly === true ? " keys" : ""}`

const collect = (view: ReadView, cf: ColumnFamily, options: ScanOptions): Array<readonly [Uint8Array, Uint8Array]> => {
  const entries: Array<readonly [Uint8Array, Uint8Array]> = []
  const visit: Visit = (key, value) => {
    entries.push([key, value])
  }
  view.scan(cf, { ...options, mayCutPuts: false }, visit)
  return entries
}

const kindOf = (a: EngineService, b: EngineService): string => `mirror(${a.kind},${b.kind})`

/** Both engines must have the same entries when the mirror is made. The mirror does not close them. */
export const makeMirrorEngine = (a: EngineService, b: EngineService): EngineService => ({
  kind: kindOf(a, b),
  latest: mirrorView(a.latest, b.latest),
  snapshot: Effect.gen(function* () {
    const scope = yield* Scope.Scope
    const first = yield* Scope.provide(a.snapshot, scope)
    const second = yield* Scope.provide(b.snapshot, scope)
    return mirrorView(first, second)
  }),
  write: (batch, options) =>
    Effect.suspend(() => {
      const ops = batch.takeOps()
      return bothEffects("write", a.write(batchOf(ops), options), b.write(batchOf(ops), options))
    }),
  sync: bothEffects("sync", a.sync, b.sync),
  approximateSize: (range) => {
    const estimates = [a.approximateSize(range), b.approximateSize(range)]
    for (const { bytes, keys } of estimates) {
      if (!(bytes >= 0 && keys >= 0)) throw new Error(`mirror: approximateSize answered ${bytes} bytes, ${keys} keys`)
    }
    return estimates[0]!
  },
  stats: () => ({ ...a.stats(), kind: kindOf(a, b) })
})

const printEntries = (entries: ReadonlyArray<LogEntry>): string =>
  entries.map(({ data, index, kind, term }) => `${index}/${term}/${kind}/${hex(data)}`).join()
const printLog = (log: GroupLog | undefined): string =>
  log === undefined
    ? "absent"
    : `${log.truncated.index}/${log.truncated.term}…${log.lastIndex}/${log.lastTerm} ${printValue(log.state)}`

/** Like `makeMirrorEngine`, for two raft logs. */
export const makeMirrorRaftLog = (a: RaftLogService, b: RaftLogService): RaftLogService => ({
  append: (groups) => bothEffects("append", a.append(groups), b.append(groups)),
  group: (groupId) =>
    both(
      `group ${groupId}`,
      () => a.group(groupId),
      () => b.group(groupId),
      printLog
    ),
  groups: () =>
    both(
      "groups",
      () => a.groups(),
      () => b.groups(),
      (ids) => ids.join()
    ),
  entries: (groupId, from, to, maxBytes) =>
    both(
      `entries ${groupId} [${from}, ${to}) of ${maxBytes} bytes`,
      () => a.entries(groupId, from, to, maxBytes),
      () => b.entries(groupId, from, to, maxBytes),
      printEntries
    ),
  term: (groupId, index) =>
    both(
      `term ${groupId} ${index}`,
      () => a.term(groupId, index),
      () => b.term(groupId, index),
      String
    ),
  compact: (groups) => bothEffects("compact", a.compact(groups), b.compact(groups)),
  destroy: (groupIds) => bothEffects("destroy", a.destroy(groupIds), b.destroy(groupIds)),
  stats: () => {
    const first = a.stats()
    const second = b.stats()
    if (first.entries !== second.entries || first.groups !== second.groups) {
      throw differ("stats", `${first.entries} entries`, `${second.entries} entries`)
    }
    return first
  }
})
