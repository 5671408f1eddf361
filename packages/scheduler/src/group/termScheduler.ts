/** Starts the scheduler for one term. It reads this member's copy of the records, and writes through Raft. */
import type { WriteCommand } from "@reefkv/core"
import { Clock, Effect, type Scope } from "effect"
import type { SchedulerServiceShape } from "../contract/SchedulerService.ts"
import { foldProblems } from "../problems/foldProblems.ts"
import { skipLostWindows } from "../records/identity.ts"
import { batchOf, type CommandLog, makeCommandLog } from "../records/persist.ts"
import { findDamage } from "../records/verifyRecords.ts"
import { makeScheduler } from "../Scheduler.ts"
import { clockProblems, readClocks } from "./clocks.ts"
import type { LocalMember } from "./LocalMember.ts"
import { type Membership, makeMembership, type TermInputs, tendIntervalMs } from "./Membership.ts"
import type { Nodes } from "./Nodes.ts"
import { emptyRoster, readRoster, regionId } from "./records.ts"
import { makeNodeRemovals, type NodeRemovals, readNodes } from "./removeNode.ts"
import { zoneProblems } from "./zones.ts"

/**
 * The maximum length of the timestamp window. A new leader must wait until its predecessor's window has passed, and a
 * window of this length passes during the election.
 */
const defaultTsoWindowMsMax = 1_000

const commandsOf = (commands: Parameters<CommandLog["write"]>[0]): ReadonlyArray<WriteCommand> =>
  batchOf(commands)
    .takeOps()
    .map((op) => {
      if (op.cf !== "default" || (op.type !== "put" && op.type !== "delete")) {
        throw new Error(`a scheduler's ${op.type} in column family ${op.cf} cannot be replicated`)
      }
      return { ...op, cf: op.cf }
    })

/** What the leader uses to change the group during its term. */
export interface TermParts {
  readonly membership: Membership
  readonly removals: NodeRemovals
  readonly nodes: Effect.Effect<Nodes>
}

export const makeTermScheduler = Effect.fnUntraced(function* <A>(
  member: LocalMember,
  { handOver, router, write }: Pick<TermInputs, "handOver" | "router" | "write">,
  serve: (scheduler: SchedulerServiceShape) => Effect.Effect<A, never, Scope.Scope>
) {
  const { clusterId, engine, groupClock, health, self, view } = member
  const { config = {}, tsoWindowMsMax = defaultTsoWindowMsMax } = member.options
  const local = makeCommandLog(engine)
  const log: CommandLog = {
    ...local,
    write: (commands) => Effect.suspend(() => write(commandsOf(commands))),
    sync: Effect.void,
    logFailure: Effect.logDebug,
    load: Effect.map(local.load, (all) => ({
      ...all,
      clusterId: clusterId(),
      memberId: BigInt(self.id),
      foreign: false
    }))
  }
  yield* readClocks(member)
  const damage = engine.digests && (yield* findDamage(engine, { families: ["default"] }))
  if (damage !== undefined) {
    // If the group can do without this replica, reporting the damage halts it. The write below then fails, so this term
    // never serves the damaged records.
    router.onDamage(damage, regionId)
    yield* skipLostWindows(log, groupClock.nowMs())
  }
  if (member.identity()?.mayLackWrites === true) {
    yield* skipLostWindows(log, groupClock.nowMs())
    yield* member.saveMayLackWrites(false)
  }
  const roster = readRoster(engine) ?? emptyRoster
  view.onRoster(roster)
  const isFailover = view.members().length > 1
  const making = makeScheduler({ config, log, tsoWindowMsMax, isInGroup: true, isFailover, address: view.self.address })
  const scheduler = yield* Effect.provideService(making, Clock.Clock, groupClock.asClock())
  const nodes = readNodes(scheduler)
  const membership = makeMembership(member, { router, write, roster, nodes, handOver })
  const removals = makeNodeRemovals(scheduler, view)
  yield* membership.tend.pipe(
    Effect.catch(({ message }) => Effect.logDebug(`the group's members: ${message}`)),
    Effect.andThen(Effect.sleep(tendIntervalMs)),
    Effect.forever,
    Effect.forkScoped
  )
  health.config = scheduler.config
  const problems = Effect.zipWith(Effect.andThen(health.update, scheduler.problems), nodes, (all, now) => {
    const ofMembers = health.problems((address) => now.storesAt(address).length > 0)
    return [...foldProblems([...ofMembers, ...clockProblems(member), ...all]), ...zoneProblems(now, view.members())]
  })
  const served = yield* serve({ ...scheduler, problems, removeStore: removals.removeStore })
  return { served, membership, removals, nodes }
})
