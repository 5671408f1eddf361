/**
 * Majorities of one set of voters and of the two halves of a joint configuration (Raft thesis 4.3).
 *
 * For an empty set, the majority index is +Infinity and every vote is won. So a configuration that is not joint can be
 * handled as a joint one with an empty outgoing half.
 */

export type VoteResult = "won" | "lost" | "pending"

export function majoritySize(voters: number): number {
  return (voters >> 1) + 1
}

/**
 * The largest number that a majority of the first `count` values reach; for match indexes this is the commit index. Sorts
 * `values` in place, by insertion, because groups are small.
 */
export function majorityValue(values: number[], count: number): number {
  if (count === 0) return Number.POSITIVE_INFINITY
  for (let i = 1; i < count; i++) {
    const value = values[i]!
    let j = i - 1
    while (j >= 0 && values[j]! > value) {
      values[j + 1] = values[j]!
      j--
    }
    values[j + 1] = value
  }
  return values[count - majoritySize(count)]!
}

/**
 * Result of a vote in one set. `votes` holds true for a granted and false for a rejected vote; voters without an entry
 * have not answered yet.
 */
export function majorityVote(voters: ReadonlyArray<number>, votes: ReadonlyMap<number, boolean>): VoteResult {
  if (voters.length === 0) return "won"
  let granted = 0
  let refused = 0
  for (const id of voters) {
    const vote = votes.get(id)
    if (vote === true) granted++
    else if (vote === false) refused++
  }
  const quorum = majoritySize(voters.length)
  if (granted >= quorum) return "won"
  return voters.length - refused < quorum ? "lost" : "pending"
}

/** The result of a vote in a joint configuration: won when both halves are won, and lost as soon as either is lost. */
export function jointVote(
  incoming: ReadonlyArray<number>,
  outgoing: ReadonlyArray<number>,
  votes: ReadonlyMap<number, boolean>
): VoteResult {
  const a = majorityVote(incoming, votes)
  const b = majorityVote(outgoing, votes)
  if (a === "lost" || b === "lost") return "lost"
  return a === "won" && b === "won" ? "won" : "pending"
}
