/**
 * Keyspaces of API V2: each is a name for a key prefix, with an id of three bytes and a state. DEFAULT with id 0 always
 * exists. Every other keyspace is stored as one record of the scheduler. There are few keyspaces, so all are always
 * read together.
 *
 * State changes: enabled ⇄ disabled → archived → tombstone. Source: pd `pkg/keyspace/util.go`.
 */

import { decode, encode, KEYSPACE_ID_MAX, KEYSPACE_ID_NONE, keyspacepb, pdpb } from "@reefkv/wire"
import { Clock, Effect, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { Command } from "../records/persist.ts"
import { checkRecord, type Records } from "../records/Records.ts"

const DEFAULT_KEYSPACE = "DEFAULT"
/** The keyspace id of requests without a keyspace. Source: PD `constant.NullKeyspaceID`. */
export const nullKeyspaceId = KEYSPACE_ID_NONE
const KEYSPACES_MAX = 10_000
const NAME_PATTERN = /^[-A-Za-z0-9_]{1,64}$/
const RECORD_PREFIX = "keyspace/"

const { ENABLED, DISABLED, ARCHIVED, TOMBSTONE } = keyspacepb.KeyspaceState
const nextStates = new Map<number, ReadonlyArray<number>>([
  [ENABLED, [ENABLED, DISABLED]],
  [DISABLED, [DISABLED, ENABLED, ARCHIVED]],
  [ARCHIVED, [ARCHIVED, TOMBSTONE]],
  [TOMBSTONE, [TOMBSTONE]]
])
export const keyspaceStateName = (state: number): string =>
  Object.entries(keyspacepb.KeyspaceState).find(([, number]) => number === state)?.[0] ?? `state ${state}`

export interface Keyspaces {
  /** All keyspaces, in the order of their ids. */
  readonly all: Effect.Effect<ReadonlyArray<keyspacepb.KeyspaceMeta>, SchedulerError>
  /**
   * Finds a keyspace by its name, where an empty name means DEFAULT. Fails with ENTRY_NOT_FOUND if there is no such
   * keyspace.
   */
  byName(name: string): Effect.Effect<keyspacepb.KeyspaceMeta, SchedulerError>
  byId(id: number): Effect.Effect<keyspacepb.KeyspaceMeta, SchedulerError>
  /**
   * Creates a keyspace. Without `id` it gets the next id, and is empty. With `id` it gets the keys that the stores have
   * under that id, which brings a keyspace back after its record was lost.
   */
  create(
    name: string,
    config: ReadonlyMap<string, string>,
    id?: number
  ): Effect.Effect<keyspacepb.KeyspaceMeta, SchedulerError>
  updateState(id: number, state: number): Effect.Effect<keyspacepb.KeyspaceMeta, SchedulerError>
}

export const idOfKeyspace = (keyspace: keyspacepb.KeyspaceMeta): number =>
  keyspace.keyspace?.case === "id" ? keyspace.keyspace.value : 0

const recordKey = (id: number): string => RECORD_PREFIX + id.toString(16).padStart(6, "0")

const defaultKeyspace = keyspacepb.KeyspaceMeta.create({ keyspace: { case: "id", value: 0 }, name: DEFAULT_KEYSPACE })

/**
 * Makes the keyspace service on top of `records`. If the callback `create` is given, it writes each new keyspace
 * instead, so that the caller can add its own records to the same write. `checkUnused` fails if the stores may have keys
 * under the given id or a higher one.
 */
export const makeKeyspaces = (
  records: Records,
  create?: (keyspace: keyspacepb.KeyspaceMeta, command: Command) => Effect.Effect<void, SchedulerError>,
  checkUnused?: (id: number) => Effect.Effect<void, SchedulerError>
): Keyspaces => {
  const oneAtATime = Semaphore.makeUnsafe(1)
  const notFound = (what: string) =>
    Effect.fail(schedulerError("notFound", `keyspace ${what} does not exist`, pdpb.ErrorType.ENTRY_NOT_FOUND))
  const refused = (message: string) => Effect.fail(schedulerError("refused", message, pdpb.ErrorType.INVALID_VALUE))
  const unixSeconds = Effect.map(Clock.currentTimeMillis, (ms) => Math.floor(ms / 1_000))

  const all = Effect.map(records.scanRecords(RECORD_PREFIX, KEYSPACES_MAX), (found) => [
    defaultKeyspace,
    ...found.map((record) => decode(keyspacepb.KeyspaceMeta, record.value))
  ])
  const save = (keyspace: keyspacepb.KeyspaceMeta) =>
    Effect.as(records.putRecord(recordKey(idOfKeyspace(keyspace)), encode(keyspacepb.KeyspaceMeta, keyspace)), keyspace)
  const saveNew = (keyspace: keyspacepb.KeyspaceMeta) => {
    const [key, value] = [recordKey(idOfKeyspace(keyspace)), encode(keyspacepb.KeyspaceMeta, keyspace)]
    if (create === undefined || checkRecord(key, value) !== undefined) return save(keyspace)
    return Effect.as(create(keyspace, { type: "record", key, value }), keyspace)
  }
  const byId = Effect.fnUntraced(function* (id: number) {
    const keyspace = (yield* all).find((candidate) => idOfKeyspace(candidate) === id)
    return keyspace ?? (yield* notFound(`${id}`))
  })
  return {
    all,
    byId,
    byName: Effect.fnUntraced(function* (name) {
      const wanted = name === "" ? DEFAULT_KEYSPACE : name
      const keyspace = (yield* all).find((candidate) => candidate.name === wanted)
      return keyspace ?? (yield* notFound(JSON.stringify(wanted)))
    }),
    create: (name, config, givenId) =>
      oneAtATime.withPermit(
        Effect.gen(function* () {
          if (!NAME_PATTERN.test(name)) {
            return yield* refused(`keyspace name ${JSON.stringify(name)} must be 1 to 64 letters, digits, - or _`)
          }
          if (givenId !== undefined && !(Number.isInteger(givenId) && givenId >= 1 && givenId <= KEYSPACE_ID_MAX)) {
            return yield* refused(`a keyspace id must be an integer from 1 to ${KEYSPACE_ID_MAX}, got ${givenId}`)
          }
          const existing = yield* all
          if (existing.some((candidate) => candidate.name === name)) {
            const message = `keyspace ${JSON.stringify(name)} already exists`
            return yield* Effect.fail(schedulerError("refused", message, pdpb.ErrorType.DUPLICATED_ENTRY))
          }
          const id = givenId ?? Math.max(...existing.map(idOfKeyspace)) + 1
          const holder = givenId && existing.find((candidate) => idOfKeyspace(candidate) === id)
          if (holder) return yield* refused(`keyspace ${JSON.stringify(holder.name)} already has the id ${id}`)
          if (existing.length >= KEYSPACES_MAX || id > KEYSPACE_ID_MAX) {
            return yield* refused(`no more than ${KEYSPACES_MAX} keyspaces`)
          }
          if (givenId === undefined && checkUnused !== undefined) yield* checkUnused(id)
          const now = yield* unixSeconds
          return yield* saveNew({
            keyspace: { case: "id", value: id },
            name,
            state: ENABLED,
            createdAt: now,
            stateChangedAt: now,
            config: new Map(config)
          })
        })
      ),
    updateState: (id, state) =>
      oneAtATime.withPermit(
        Effect.gen(function* () {
          if (id === 0) return yield* refused(`the state of keyspace ${DEFAULT_KEYSPACE} cannot change`)
          const keyspace = yield* byId(id)
          if (!nextStates.get(keyspace.state)?.includes(state)) {
            return yield* refused(
              `keyspace ${JSON.stringify(keyspace.name)} cannot go from ${keyspaceStateName(keyspace.state)} to ${keyspaceStateName(state)}`
            )
          }
          if (keyspace.state === state) return keyspace
          return yield* save({ ...keyspace, state, stateChangedAt: yield* unixSeconds })
        })
      )
  }
}
