/**
 * The state of a standby: a node that is not a member of the scheduler group, and holds none of its records. A standby
 * passes the member list on to clients and to its own store. It also saves the list, because the peers on its command
 * line may be gone at its next start.
 */
import type { EngineError } from "@reefkv/engine"
import type { ClusterId, StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import { type Member, plainMember } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"
import type { Answer } from "./Round.ts"
import { emptyRoster, type Identity } from "./records.ts"

type Saved = NonNullable<Identity["standby"]>

export interface Standby {
  /** The cluster id, or undefined until a leader has answered that the group needs no further member. */
  clusterId(): ClusterId | undefined
  /** The members in the leader's last list and in the last Hello responses. */
  members(): ReadonlyArray<Member>
  /** Learns members from Hello responses, which must come from members or standbys of this cluster. */
  onAnswers(answers: ReadonlyArray<Answer>): void
  onNoLeader(): void
  /** The ids of this node's stores if the leader has reported that all of them are removed, otherwise empty. */
  removedStoreIds(): ReadonlyArray<StoreId>
  follow(group: {
    readonly clusterId: ClusterId
    readonly leader: string
    readonly members: ReadonlyArray<Member>
    readonly removed: ReadonlyArray<Member>
    readonly removedStoreIds: ReadonlyArray<StoreId>
  }): Effect.Effect<void, EngineError>
}

export const makeStandby = (
  view: GroupView,
  found: Saved | undefined,
  save: (standby: Saved) => Effect.Effect<void, EngineError>
): Standby => {
  let saved = found
  let named: ReadonlyArray<Member> = []
  let storeIds: ReadonlyArray<StoreId> = []
  if (saved !== undefined) view.onRoster({ ...emptyRoster, members: saved.members })
  return {
    clusterId: () => saved && BigInt(saved.clusterId),
    members: () => [...(saved?.members ?? []), ...named].map((one) => view.member(one.id) ?? one),
    onAnswers: (answers) => {
      // Ignore the list of a member whose address change is unconfirmed: it may be a clone, which lists the members of
      // the original's cluster.
      named = answers.flatMap(({ members, moving }) => (moving === undefined ? members : []))
      view.learn(named)
      for (const { receiver } of answers) if (receiver !== undefined) view.onHeard(receiver)
    },
    removedStoreIds: () => storeIds,
    onNoLeader: () => {
      view.followedId = 0
    },
    follow: Effect.fnUntraced(function* ({ clusterId, leader, members, removed, removedStoreIds }) {
      storeIds = removedStoreIds
      const next = { clusterId: String(clusterId), members: members.map(plainMember) }
      if (JSON.stringify(next) !== JSON.stringify(saved)) {
        yield* save(next)
        if (saved === undefined && storeIds.length === 0)
          yield* Effect.logInfo("the group of schedulers is complete: this node is a standby")
        saved = next
      }
      view.onRoster({ members: next.members, joining: [], removed })
      view.followedId = members.find(({ address }) => address === leader)?.id ?? 0
    })
  }
}
