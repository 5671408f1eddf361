/**
 * The group's records, stored as JSON in the same engine as the scheduler's records. In a group, the scheduler takes
 * its cluster id and member id from `group/self`.
 *
 *   raft    · group/self       Identity: local to this directory
 *   default · group/members    Roster: replicated
 */
import { putPreparedStore, readRegionState } from "@reefkv/core"
import { type EngineService, type Peek, WriteBatch } from "@reefkv/engine"
import { type ClusterId, metapb } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import { deleteIdentity } from "../records/persist.ts"
import { GroupError, type Member } from "./GroupLinks.ts"

/** The id of the group's only region, which covers all keys and never splits. */
export const regionId = 1

const identityKey = Buffer.from("group/self")
export const rosterKey: Uint8Array = Buffer.from("group/members")

const MemberRecord = Schema.Struct({
  id: Schema.Int,
  name: Schema.String,
  address: Schema.String,
  moves: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0)))
})
const Members = Schema.Array(MemberRecord)

const ClusterIdText = Schema.String.check(Schema.isPattern(/^[1-9]\d*$/))

const Identity = Schema.Struct({
  self: MemberRecord,
  /** The group that this member has entered. Absent while it still waits for the group to be founded. */
  group: Schema.optionalKey(
    Schema.Struct({
      clusterId: ClusterIdText,
      /** The members at the time when this member entered. Their addresses are needed before the roster has arrived. */
      members: Members,
      isFounder: Schema.Boolean,
      /** The latest known records of the members that have changed their address. */
      moved: Schema.optionalKey(Members)
    })
  ),
  /** The last member list that this node has received as a standby. */
  standby: Schema.optionalKey(Schema.Struct({ clusterId: ClusterIdText, members: Members })),
  /**
   * Set by keepAlone.ts. True if the latest saved upper limits of ids and timestamps may have been lost with the other
   * members.
   */
  mayLackWrites: Schema.optionalKey(Schema.Boolean)
})
export type Identity = typeof Identity.Type

/** The members' names and addresses. The roster does not define the membership: the region's peers do. */
const Roster = Schema.Struct({
  members: Members,
  /** The members that are being added. A member is listed here before its conf change, which may never be committed. */
  joining: Members,
  /**
   * The removed members. A member is listed here only after its removal is committed. So a member that finds its own id
   * here can stop, because its vote is no longer needed.
   */
  removed: Members,
  /**
   * Pairs of a member's name and its leader priority, which defaults to 0. Names are used instead of ids, so that a
   * member keeps its priority after its directory is wiped.
   */
  leaderPriorities: Schema.optionalKey(Schema.Array(Schema.Tuple([Schema.String, Schema.Int])))
})
export type Roster = typeof Roster.Type
export const emptyRoster: Roster = { members: [], joining: [], removed: [] }

export const encodeRecord = (record: Identity | Roster): Uint8Array => Buffer.from(JSON.stringify(record))
const parse = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString())
const decodeRoster = Schema.decodeUnknownSync(Roster)

export const readIdentity = (view: Pick<Peek, "get">): Effect.Effect<Identity | undefined, GroupError> =>
  Effect.try({
    try: () => {
      const bytes = view.get("raft", identityKey)
      return bytes === undefined ? undefined : Schema.decodeUnknownSync(Identity)(parse(bytes))
    },
    catch: (cause) => new GroupError({ message: `the record group/self cannot be read: ${String(cause)}`, cause })
  })

/**
 * Fails if a standalone scheduler is started on the directory of a group member, where it would act as a second leader.
 */
export const refuseMemberDirectory = (peek: Peek): Effect.Effect<void, SchedulerError> =>
  Effect.flatMap(
    Effect.try({
      try: () => peek.get("raft", identityKey),
      catch: (cause) => schedulerError("unavailable", `the data directory cannot be read: ${String(cause)}`)
    }),
    (identity) =>
      identity === undefined
        ? Effect.void
        : Effect.fail(
            schedulerError("refused", "the data directory belongs to a group of schedulers: set server.initial-cluster")
          )
  )

/**
 * Reads the roster. Returns undefined before the first snapshot, and while a snapshot replaces the data. Throws if it
 * cannot be read.
 */
export const readRoster = (engine: { readonly latest: Pick<Peek, "get"> }): Roster | undefined => {
  const bytes = engine.latest.get("default", rosterKey)
  return bytes === undefined ? undefined : decodeRoster(parse(bytes))
}

/** Returns the number of voters in the stored region, or 0 before the first snapshot. Throws if it cannot be read. */
export const countVoters = (engine: EngineService): number =>
  readRegionState(engine.latest, regionId)?.region.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length ??
  0

export const isSavedAsLearner = (engine: EngineService, id: number): boolean =>
  readRegionState(engine.latest, regionId)?.region.peers.find((peer) => peer.id === id)?.role ===
  metapb.PeerRole.Learner

export const writeIdentity = (engine: EngineService, identity: Identity) =>
  engine.write(new WriteBatch().put("raft", identityKey, encodeRecord(identity)), { sync: true })

export const peerOf = (id: number, role: metapb.PeerRole = metapb.PeerRole.Voter): metapb.Peer =>
  metapb.Peer.create({ id, storeId: id, role })

export interface Entrance {
  readonly clusterId: ClusterId
  readonly members: ReadonlyArray<Member>
  readonly isFounder: boolean
}

/**
 * Records in one atomic write that this directory belongs to a member of the scheduler group. All founders write the
 * same region and the same roster.
 */
export const enterGroup = (engine: EngineService, self: Member, { clusterId, isFounder, members }: Entrance) => {
  const identity: Identity = { self, group: { clusterId: String(clusterId), members, isFounder } }
  const batch = new WriteBatch().put("raft", identityKey, encodeRecord(identity))
  const peers = members.map(({ id }) => peerOf(id))
  const region = metapb.Region.create({ id: regionId, regionEpoch: { confVer: 1, version: 1 }, peers })
  putPreparedStore(batch, { clusterId, storeId: self.id, apiVersion: "V1" }, isFounder ? region : undefined)
  if (isFounder) batch.put("default", rosterKey, encodeRecord({ ...emptyRoster, members }))
  deleteIdentity(batch)
  return Effect.as(engine.write(batch, { sync: true }), identity)
}
