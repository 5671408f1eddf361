/** Judges the surviving replicas of one region: whether they can elect a leader, and which of them is best. */
import { confStateOf, isQuorum } from "@reefkv/core"
import { metapb } from "@reefkv/wire"
import type { Replica } from "../raft/Replica.ts"

export interface OnStore {
  readonly storeId: number
  readonly replica: Replica
}

type Member = Replica["peers"][number]

export const isIntact = ({ replica }: OnStore): boolean => replica.damage === null
export const isHalted = (one: OnStore): boolean => !isIntact(one) && !one.replica.is_voting

const isVoter = ({ replica: { peer_id, peers } }: OnStore): boolean =>
  peers.some(({ id, role }) => id === peer_id && role !== metapb.PeerRole.Learner)

/** Positive if the log of `a` is more up to date than the log of `b`. */
const compareLogs = ({ replica: a }: OnStore, { replica: b }: OnStore): number =>
  a.last_term - b.last_term || a.last_index - b.last_index

/** The members that would not vote for `candidate`: their replica is missing or halted, or its log is further ahead. */
export const unusableFor = (candidate: OnStore, survivors: ReadonlyArray<OnStore>): ReadonlyArray<Member> =>
  candidate.replica.peers.filter((member) => {
    // A learner never campaigns, so the voters that it lists may be stuck with an older configuration.
    if (!isVoter(candidate)) return member.id !== candidate.replica.peer_id
    const voter = survivors.find(({ replica }) => replica.peer_id === member.id)
    return voter === undefined || isHalted(voter) || compareLogs(voter, candidate) > 0
  })

/**
 * True if a survivor leads, or can win an election. A replica campaigns with the members that it has applied, so a
 * newer list that a dead leader has reported to the scheduler does not count.
 */
export const canElect = (survivors: ReadonlyArray<OnStore>): boolean =>
  // Damaged replicas that vote can elect each other, but none of them serves.
  survivors.some(isIntact) &&
  survivors.some((candidate) => {
    const { peers, role } = candidate.replica
    if (role === "leader") return true
    if (!isVoter(candidate)) return false
    const unusable = unusableFor(candidate, survivors)
    return !isHalted(candidate) && isQuorum(confStateOf({ peers }), (id) => !unusable.some((one) => one.id === id))
  })

/** Breaks ties by something that cannot change. A late request for one replica must not meet a new plan for another. */
const byLog = (a: OnStore, b: OnStore): number => compareLogs(b, a) || a.storeId - b.storeId
const hasWrongRows = ({ replica }: OnStore): boolean => replica.mismatch !== null

/**
 * The replicas from which the region may continue, best first. The most up-to-date log has every committed entry that
 * any of the others has. A replica that runs with wrong rows is a last resort: as the only voter it would serve those
 * rows, and would send no snapshot to new replicas.
 */
export const bestFirst = (survivors: ReadonlyArray<OnStore>): ReadonlyArray<OnStore> => {
  const intact = survivors.filter(isIntact)
  const sound = intact.filter((one) => !hasWrongRows(one))
  return (sound.length > 0 ? sound : intact).sort(byLog)
}

/**
 * The replicas that would be kept instead of `choice` if they had no wrong rows. An earlier plan may have chosen one of
 * them before its damage was found, and that request may still arrive.
 */
export const passedOver = (choice: OnStore, survivors: ReadonlyArray<OnStore>): ReadonlyArray<OnStore> =>
  hasWrongRows(choice) ? [] : survivors.filter((one) => isIntact(one) && hasWrongRows(one) && byLog(one, choice) < 0)
