/** Turns the sendings that lead to a violation into single steps, with the fewest steps for each voter. */
import { isCampaignTransfer, type Message, messageTypeNames } from "../../../src/raft/message.ts"
import { decodeRound } from "../../../src/raft/readOnly.ts"
import { movesAfter, type Position, stateAt } from "./Position.ts"
import type { Sending } from "./Reach.ts"
import type { Facts } from "./rules.ts"
import type { Move, VoterGraph } from "./VoterGraph.ts"

/** Stage n lasts from the n-th sending to the next. A sending is the last step of its stage. */
interface Step {
  readonly stage: number
  readonly sends: boolean
  readonly move: Move
}

export function traceOf(
  graph: VoterGraph,
  starts: ReadonlyArray<Position>,
  sendings: ReadonlyArray<Sending>,
  goals: ReadonlyArray<Facts>
): ReadonlyArray<string> {
  return starts
    .flatMap((start, i) => stepsOf(graph, start, sendings, goals[i]!))
    .sort((a, b) => a.stage - b.stage || Number(a.sends) - Number(b.sends))
    .map(({ move }) => describeMove(move))
}

/** The shortest path of one voter that makes its sendings in their stages, and ends with the facts `goal`. */
function stepsOf(
  graph: VoterGraph,
  start: Position,
  sendings: ReadonlyArray<Sending>,
  goal: Facts
): ReadonlyArray<Step> {
  let sent = graph.start.sent
  let paths = new Map<Position, ReadonlyArray<Step>>([[start, []]])
  for (let stage = 0; stage <= sendings.length; stage++) {
    const sending = sendings[stage]
    const own = sending?.to.id === goal.id ? sending.news : undefined
    const afterOwn = new Map<Position, ReadonlyArray<Step>>()
    const movesFrom = movesAfter(graph, goal.id, sent)
    const open = [...paths.keys()]
    for (const from of open) {
      movesFrom(from, (to, news, move) => {
        if (news !== 0n && news !== own) return
        const known = news === 0n ? paths : afterOwn
        const path = [...paths.get(from)!, { stage, sends: news !== 0n, move }]
        if (path.length >= (known.get(to)?.length ?? Number.POSITIVE_INFINITY)) return
        known.set(to, path)
        if (news === 0n) open.push(to)
      })
    }
    if (own !== undefined) paths = afterOwn
    sent |= sending?.news ?? 0n
  }
  const arriving = [...paths].filter(([position]) => stateAt(graph, position).facts === goal)
  return arriving.map(([, path]) => path).reduce((a, b) => (b.length < a.length ? b : a))
}

function describeMove({ input, crashes, to: { facts, voter } }: Move): string {
  const { id, term } = facts
  let action: string = input.kind
  if (input.kind === "receive") action = describeMessage(input.message)
  else if (input.kind === "transfer") action = input.to === id ? "cancel the transfer" : `transfer to ${input.to}`
  return `${id}: ${action}${crashes ? ", crash before the sync" : ""} -> ${voter.node.role} in term ${term}`
}

function describeMessage({ type, from, term, reject, commit, entries, context }: Message): string {
  const round = decodeRound(context)
  const details = [
    `term ${term}`,
    reject && "rejected",
    commit > 0 && `commit ${commit}`,
    entries.length > 0 && `entries ${entries.map(({ index }) => index).join(" ")}`,
    round > 0 && `round ${round}`,
    isCampaignTransfer(context) && "transfer"
  ]
  return `${messageTypeNames[type]} from ${from} (${details.filter(Boolean).join(", ")})`
}
