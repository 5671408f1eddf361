/**
 * The group member that this process runs: its saved identity, and the state that the modules of this package share.
 */
import type { StoreConfig } from "@reefkv/core"
import { Engine, type EngineError, type Peek, RaftLog } from "@reefkv/engine"
import type { ClusterId, StoreId } from "@reefkv/wire"
import { Clock, Context, Effect, Random, Semaphore } from "effect"
import { schedulerError } from "../common/SchedulerError.ts"
import { defaultSchedulerConfig } from "../config/SchedulerConfig.ts"
import { Notices } from "../health/Notices.ts"
import { peekRecords } from "../records/persist.ts"
import type { SchedulerOptions } from "../Scheduler.ts"
import { Callers } from "./Callers.ts"
import { GroupClock } from "./GroupClock.ts"
import { GroupHealth } from "./GroupHealth.ts"
import { GroupError, type GroupLinks, type Member, type Seat, type Seating, seatText } from "./GroupLinks.ts"
import { GroupView } from "./GroupView.ts"
import { type Identity, readIdentity, writeIdentity } from "./records.ts"
import type { MakeTransport } from "./replica.ts"
import { makeStandby } from "./Standby.ts"

/** A reason to wait is logged once it has lasted this long. */
const quietWaitMs = 3_000
const idBits = 48

interface NodeOptions extends Seating {
  /** The cluster and the id of the node's first store, if that store has run before. */
  readonly storeClusterId?: ClusterId | undefined
  readonly storeId?: StoreId | undefined
  /**
   * True if this node may found the group again when no peer has the scheduler records of its store's cluster, because
   * they are lost.
   */
  readonly isRecovering?: boolean
}

export interface LocalOptions {
  /** This member's name and address. It must be one of `initialMembers`, unless the member is part of a node. */
  readonly seat: Seat
  readonly initialMembers: ReadonlyArray<Seat>
  /** Set if the member is part of a node. */
  readonly node?: NodeOptions | undefined
  readonly config?: SchedulerOptions["config"]
  readonly replica?: Partial<StoreConfig>
  readonly tsoWindowMsMax?: number
  readonly links: GroupLinks
  readonly transport: MakeTransport
}

/**
 * Returns an error if the directory of member `own` must not start under the name of `seat`. A member cannot be
 * renamed, except that a name which equals the address changes with the address.
 */
export const whyNotSeat = (own: Seat, seat: Seat): GroupError | undefined =>
  own.name === seat.name || (own.name === own.address && seat.name === seat.address)
    ? undefined
    : new GroupError({
        message: `the data directory belongs to the member ${seatText(own)}, not to ${seatText(seat)}. A member can change its address, but not its name. For a new member, start with an empty directory`,
        needsEmptyDirectory: true
      })

const movedTo = (own: Member, { address, name }: Seat): Member =>
  own.address === address ? own : { id: own.id, name, address, moves: own.moves + 1 }

/**
 * Returns the saved standby state to start with. A standby whose store starts at a new address may be a clone, whose
 * store would displace the original. So it keeps its saved members only if its configured peers include one of them.
 * Otherwise it must find its cluster through the configured peers.
 */
const standbyAtStart = ({ self, standby }: Identity, { initialMembers, node, seat }: LocalOptions) => {
  if (standby === undefined || self.address === seat.address || node?.storeId === undefined) return standby
  const isNamed = standby.members.some(({ address }) => initialMembers.some((peer) => peer.address === address))
  return isNamed ? standby : { ...standby, members: [] }
}

export const openLocalMember = function* (options: LocalOptions) {
  const { node, seat } = options
  const engine = yield* Engine
  const engines = yield* Effect.context<Engine | RaftLog>().pipe(Effect.map(Context.pick(Engine, RaftLog)))
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const get: Peek["get"] = (cf, key) => engine.latest.get(cf, key)
  const found = yield* readIdentity({ get })
  const refusal = found?.group && whyNotSeat(found.self, seat)
  if (refusal !== undefined) return yield* refusal
  // Discard an id that was saved for another name or address, if it never entered a group. That is safe because it has
  // never voted.
  let identity = found && (found.group !== undefined || seatText(found.self) === seatText(seat)) ? found : undefined
  const records = yield* peekRecords({ get, getConstant: get, isEmpty: () => true })
  const id = identity?.self.id ?? 1 + Math.floor((yield* Random.next) * 2 ** idBits)
  const self = movedTo(identity?.self ?? { id, name: seat.name, address: seat.address, moves: 0 }, seat)
  const view = new GroupView(self, nowMs)
  const groupClock = new GroupClock(clock, () => view.otherIds())
  const health = new GroupHealth(view, { ...defaultSchedulerConfig, ...options.config }, (yield* Notices).all, nowMs)
  let wait: { readonly reason: string; readonly sinceMs: number; isLogged: boolean } | undefined

  const savedStandby = found && standbyAtStart(found, options)
  const save = Effect.fnUntraced(function* (change: Partial<Identity>): Effect.fn.Return<void, EngineError> {
    const next = { ...(identity ?? (savedStandby && { standby: savedStandby })), self, ...change }
    yield* writeIdentity(engine, next)
    identity = next
  }, Semaphore.makeUnsafe(1).withPermit)
  const standby = makeStandby(view, node && savedStandby, (next) => save({ standby: next }))

  return {
    options,
    engine,
    engines,
    clock,
    nowMs,
    self,
    view,
    groupClock,
    health,
    standby,
    callers: new Callers(nowMs),
    /** These links also pass the clock and the health report of each answer to `groupClock` and `health`. */
    links: health.reading(groupClock.reading(options.links)),
    /** The cluster id, if this directory has the records of a standalone scheduler. */
    ownClusterId: records.clusterId,
    /** True once the member is stopping. It must not be given the leadership then. */
    isRetired: false,
    /** True while `keepAlone` waits for the replica to start. */
    isKeptAlone: false,
    clusterId: (): ClusterId => BigInt(identity?.group?.clusterId ?? standby.clusterId() ?? 0),
    /** Returns the saved identity, or undefined until the member's id is saved. */
    identity: () => identity,
    /**
     * Returns the member's record with its old address while an address change is not saved yet, otherwise undefined.
     */
    moving: () => (identity?.self.address === self.address ? undefined : identity?.self),
    save,
    saveMayLackWrites: (mayLackWrites: boolean) =>
      Effect.mapError(save({ mayLackWrites }), ({ message }) => schedulerError("unavailable", message)),
    onEntered: (saved: Identity) => {
      identity = saved
      wait = undefined
    },
    waitsFor: () => wait?.reason,
    /** Records why the member waits. `undefined` ends the wait. */
    onWait: (reason: string | undefined): Effect.Effect<void> => {
      if (wait?.reason !== reason) wait = reason === undefined ? reason : { reason, sinceMs: nowMs(), isLogged: false }
      if (wait === undefined || wait.isLogged || nowMs() - wait.sinceMs < quietWaitMs) return Effect.void
      wait.isLogged = true
      return Effect.logWarning(`scheduler ${self.name} waits: ${reason}`)
    }
  }
}

export type LocalMember = ReturnType<typeof openLocalMember> extends Generator<unknown, infer A, never> ? A : never
