/** Bugs that the search must find, each with a bound of CI that finds it. */
import type { Patch } from "../../../../../tests/sim/src/mutants/Mutant.ts"
import type { smallBounds } from "./bounds.ts"

export interface PlantedBug extends Patch {
  readonly name: string
  readonly foundBy: keyof typeof smallBounds
  /** The beginning of the rule that the bug breaks. */
  readonly breaks: string
}

const breaks = "broken lease"
/** A heartbeat of another term resets the highest round. */
const forgetRound = (raft: string) => `${raft}.promises.onHeartbeat(0, 0, 0);`

export const plantedBugs: ReadonlyArray<PlantedBug> = [
  {
    name: "the vote promise does not hold in the voter's own term",
    in: "onVoteRequest",
    from: "if (isEarly && !isCampaignTransfer(m.context)) return",
    foundBy: "a lease and elections",
    breaks
  },
  {
    name: "the vote promise ends one tick early",
    in: "Raft.renewVotePromise",
    from: "this.config.electionTicks",
    to: "this.config.electionTicks - 1",
    foundBy: "a lease and elections",
    breaks
  },
  {
    name: "a restart ends the vote promise",
    in: "VoterPromises.constructor",
    from: "this.quietTicks = quietTicks",
    to: "this.quietTicks = 0",
    foundBy: "a lease and elections",
    breaks
  },
  {
    name: "a change of role forgets the highest round",
    in: "Raft.becomePreCandidate",
    from: "const isFirst =",
    to: `${forgetRound("this")} const isFirst =`,
    foundBy: "a transfer and a restart",
    breaks
  },
  {
    name: "rest forgets the highest round",
    in: "Rested.resume",
    from: "return raft",
    to: `${forgetRound("raft")} return raft`,
    foundBy: "a transfer and rest",
    breaks
  },
  {
    name: "a restarted peer wins a transfer without the old leader",
    in: "tally",
    from: 'if (result === "won" && awaitsOldLeader(role)) return "pending"',
    foundBy: "a transfer and a restart",
    breaks
  },
  {
    name: "a heartbeat from before the restart counts as a later one",
    in: "VoterPromises.onHeartbeat",
    from: "commit > this.restartIndex",
    to: "commit >= this.restartIndex",
    foundBy: "a transfer and a restart",
    breaks
  },
  {
    name: "a TimeoutNow from before the restart counts as one for this run",
    in: "VoterPromises.hasAnsweredAfter",
    from: "runId !== 0 && runId === this.runId",
    to: "true",
    foundBy: "a transfer and a restart",
    breaks
  },
  {
    name: "an ordinary election counts a vote for a transfer",
    in: "stepCandidate",
    from: "&& (role.transfer !== undefined || !isCampaignTransfer(m.context))",
    foundBy: "a transfer and a restart",
    breaks
  },
  {
    name: "a voter forgets its vote",
    in: "onVoteRequest",
    from: "raft.vote = m.from",
    foundBy: "the first election",
    breaks: "two leaders"
  },
  {
    name: "an append response leaves before its sync",
    in: "mustFollowSync",
    from: "type === MessageType.appendResponse ||",
    foundBy: "a proposal and a new leader",
    breaks: "lost entry: no majority"
  },
  {
    name: "a voter elects a shorter log",
    in: "onVoteRequest",
    from: "&& raft.log.isUpToDate(m.index, m.logTerm)",
    foundBy: "a proposal and a new leader",
    breaks: "lost entry: leader"
  },
  {
    name: "a new leader's first entry has the previous term",
    in: "appendEntry",
    from: "term: raft.term",
    to: "term: raft.log.lastTerm || raft.term",
    foundBy: "a proposal and a new leader",
    breaks: "log matching"
  }
]
