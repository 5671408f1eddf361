/**
 * What a node without a seat knows of the group. It holds no records. It passes the member list to clients and to its own store, and
 * saves the list, because the peers of its command line may be gone at its next start.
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
  /** Undefined until a leader has answered that the group is complete. */
  clusterId(): ClusterId | undefined
  /** The members in the leader's last list, and in the last answers to greetings. */
  members(): ReadonlyArray<Member>
  /** The answers must come from members or standbys of this cluster. */
  onAnswers(answers: ReadonlyArray<Answer>): void
  onNoLeader(): void
  /** The stores of this node's address, if the leader has answered that all are removed. */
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
      // A member that waits to move may be a clone, which names the members of its original's cluster.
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
