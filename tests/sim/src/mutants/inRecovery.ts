/** Bugs in the recovery without a quorum. test/mutants/recovery.system.test.ts finds each of them in CI. */
import type { MutantsByName } from "./Mutant.ts"

export const inRecovery: MutantsByName = {
  "recovery-counts-removed-stores": {
    what: "the command waits for a store that was removed earlier",
    workload: "scenario/lost-quorum/removed-store",
    in: "readSituation",
    from: 'found.store.state_name === "Tombstone"',
    to: "false"
  },
  "recovery-skips-stores-that-have-not-joined": {
    what: "after the loss of the scheduler, a region is forced although its other voters have only not joined yet",
    workload: "recovery",
    in: "readSituation",
    from: "unknown.length > 0",
    to: "false"
  },
  "recovery-counts-halted-replicas": {
    what: "the plan counts a halted replica as a vote",
    workload: "scenario/lost-quorum/halted-replica",
    in: "unusableFor",
    from: "isHalted(voter) ||"
  },
  "recovery-refused-for-a-halted-voter": {
    what: "a store refuses a recovery for ever because the store of a halted voter is alive",
    workload: "scenario/lost-quorum/halted-replica",
    in: "refusalOf",
    from: "!unusable.includes(id) &&"
  },
  "recovery-trusts-a-late-request": {
    what: "a store gives up a voter that a late request calls unusable, without waiting for an election",
    workload: "scenario/lost-quorum/late-request",
    in: "refusalOf",
    from: "isLeaderless ? (request.unusablePeerIds ?? []) : []",
    to: "request.unusablePeerIds ?? []"
  },
  "recovery-ignores-old-voters": {
    what: "a joint state counts as able to elect if its new voters have a majority",
    workload: "scenario/lost-quorum/joint-state",
    in: "isQuorum",
    from: "jointVote(voters, votersOutgoing,",
    to: "jointVote(voters, [],"
  },
  "recovery-skips-a-region-that-cannot-elect": {
    what: "the plan counts votes among the members that a dead leader has reported, which no survivor has applied",
    workload: "scenario/lost-quorum/scheduler-is-ahead",
    in: "planRecovery",
    from: "replicas.map(heldOf)",
    to: "replicas.map((one) => heldOf({ ...one, replica: { ...one.replica, peers: known.find(({ id }) => id === one.replica.id).peers } }))"
  },
  "recovery-refused-for-a-learner": {
    what: "a learner is refused for ever, because the voters that it lists run, although they cannot elect",
    workload: "scenario/lost-quorum/learner-is-ahead",
    in: "unusableFor",
    from: "!isVoter(candidate)",
    to: "false"
  },
  "keep-alone-counts-only-full-voters": {
    what: "the last scheduler of a joint state is refused for ever",
    workload: "scenario/lost-quorum/joint-schedulers",
    in: "giveUpOthers",
    from: "confStateOf({ peers })",
    to: "confStateOf({ peers: peers.filter(({ role }) => role === 0) })"
  },
  "recovery-keeps-an-old-range": {
    what: "a replica that has missed a split keeps the keys of a newer region too",
    workload: "scenario/lost-quorum/missed-split",
    in: "keptRange",
    from: "within === undefined",
    to: "true"
  },
  "recovery-drops-half-of-a-split": {
    what: "the plan drops a replica whose old range overlaps a newer region",
    workload: "scenario/lost-quorum/missed-split",
    in: "grant",
    from: "choice === undefined",
    to: "choice === undefined || without(choice, [range]).length > 0"
  },
  "recovery-prefers-older-regions": {
    what: "the leftover of a merged region takes keys from the region that it has merged into",
    workload: "scenario/lost-quorum/merged-leftover",
    in: "grant",
    from: "b.version - a.version",
    to: "a.version - b.version"
  },
  "recovery-leaves-leftovers": {
    what: "the leftover of a merged region stays for ever, and its store can never receive those keys",
    workload: "scenario/lost-quorum/merged-leftover",
    in: "makeRounds",
    from: "if (reasons.length === 0) yield* discardAll(situation, leftovers(situation, held, holes))"
  },
  "recovery-revives-a-merged-id": {
    what: "a merged region continues under its old id, although other stores have its later epochs and its tombstone",
    workload: "scenario/lost-quorum/revived-source",
    in: "mayHaveMerged",
    from: 'highest(viewsOver(last), "version") > last.version ||'
  },
  "recovery-waits-for-a-healthy-target": {
    what: "a frozen source without a quorum waits for ever for a target that is never asked to decide",
    workload: "scenario/lost-quorum/frozen-source",
    in: "keepAlone",
    from: "askForAbort(store, peer)"
  },
  "recovery-prefers-wrong-rows": {
    what: "the plan keeps a replica that runs with a lost write, although an intact one survives",
    workload: "scenario/lost-quorum/lost-write",
    in: "bestFirst",
    from: "sound.length > 0 ? sound : intact",
    to: "intact"
  },
  "recovery-forces-two-replicas": {
    what: "a replica with a lost write is left to a late request of an earlier run, which forces it too",
    workload: "scenario/lost-quorum/late-keep",
    in: "makeRounds",
    from: "passedOver(choice, survivors)",
    to: "[]"
  },
  "recovery-calls-damaged-data-lost": {
    what: "--create-empty covers keys of which a survivor has a damaged replica",
    workload: "scenario/lost-quorum/only-a-halted-replica",
    in: "describeHoles",
    from: "without(part, holdersOver(part))",
    to: "[part]"
  },
  "recovery-trusts-damaged-voters": {
    what: "a region counts as healthy although all its survivors are damaged, and none of them serves",
    workload: "scenario/lost-quorum/only-damaged-voters",
    in: "canElect",
    from: "survivors.some(isIntact) &&"
  },
  "recovery-succeeds-unseen": {
    what: "the command reports success although a region answers no read",
    workload: "scenario/lost-quorum/no-false-success",
    in: "makeRounds",
    from: "yield* serving.check(situation, holes)",
    to: "[]"
  },
  "recovery-creates-a-range-twice": {
    what: "a late request creates a second empty region, after the first has moved to other stores",
    workload: "scenario/lost-quorum/late-creation",
    in: "createEmpty",
    from: "newer !== undefined",
    to: "false"
  },
  "damaged-learner-blocks-a-replacement": {
    what: "a lost voter is never replaced, because a damaged learner stays on the only free store",
    workload: "scenario/lost-quorum/damaged-learner-in-the-way",
    in: "decide",
    from: "blocking === undefined",
    to: "true"
  },
  "halted-voter-counts-as-healthy": {
    what: "a leader removes a healthy voter although the remaining one is halted, and the region loses its quorum",
    workload: "scenario/lost-quorum/halted-voter-is-not-healthy",
    in: "lastHeardMs",
    from: "peer.lastHeardMs?.get(voter.id) ??"
  }
}
