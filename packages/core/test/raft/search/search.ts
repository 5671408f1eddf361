/** Visits every state that three voters can reach within a bound, and checks the rules in each. See README.md. */
import type { Bound } from "./Bound.ts"
import { startPosition } from "./Position.ts"
import { type Reach, Reaches, type Sending } from "./Reach.ts"
import { brokenRule, type Facts } from "./rules.ts"
import { traceOf } from "./trace.ts"
import { type Sent, VoterGraph } from "./VoterGraph.ts"

/** Stands for every combination of one position from each voter's reach. */
interface GroupState {
  readonly reaches: ReadonlyArray<Reach>
  readonly before: GroupState | undefined
  readonly sending: Sending | undefined
}

interface Violation {
  readonly rule: string
  readonly facts: ReadonlyArray<Facts>
  readonly state: GroupState
}

export interface Outcome {
  readonly groupStates: number
  /** The different states of single voters, on which Raft has run. */
  readonly voterStates: number
  /** Which of the events that the rules guard have occurred. A search without them proves nothing. */
  readonly seen: { readonly lease: boolean; readonly lastWonTerm: number; readonly lastApplied: number }
  /** The broken rule, and the steps that break it. */
  readonly failure: string | undefined
}

export function search(bound: Bound): Outcome {
  const graph = new VoterGraph(bound)
  const reaches = new Reaches(graph)
  const positions = graph.start.group.map((state) => startPosition(state, bound.budgets[state.facts.id]))
  const first = positions.map((at, i) => reaches.of(i + 1, Int32Array.of(at), graph.partOf(i + 1, graph.start.sent)))
  const { groupStates, violation } = explore(reaches, first, (sendings) => {
    const free = sendings.find(({ isFree }) => isFree)
    return free === undefined ? sendings : [free]
  })
  const facts = graph.states.map((state) => state.facts)
  const seen = {
    lease: facts.some(({ hasLease }) => hasLease),
    lastWonTerm: facts.reduce((last, { wonTerms }) => Math.max(last, ...wonTerms), 0),
    lastApplied: facts.reduce((last, { applied }) => Math.max(last, applied.length), 0)
  }
  const counts = { groupStates, voterStates: graph.states.length, seen }
  if (violation === undefined) return { ...counts, failure: undefined }

  // The path contains free sendings that the violation does not need. Search its messages again for the fewest sendings.
  const used: Sent = violation.state.reaches.reduce((all, { sent }) => all | sent, 0n)
  const shortest = explore(reaches, first, (all) => all.filter(({ news }) => (news & ~used) === 0n)).violation!
  const sendings: Array<Sending> = []
  for (let state = shortest.state; state.before !== undefined; state = state.before) sendings.unshift(state.sending!)
  return { ...counts, failure: [shortest.rule, ...traceOf(graph, positions, sendings, shortest.facts)].join("\n  ") }
}

/** A breadth-first search that follows the sendings which `choose` returns, and ends at the first violation. */
function explore(
  reaches: Reaches,
  first: ReadonlyArray<Reach>,
  choose: (sendings: ReadonlyArray<Sending>) => ReadonlyArray<Sending>
): { readonly groupStates: number; readonly violation: Violation | undefined } {
  const queue: Array<GroupState> = [{ reaches: first, before: undefined, sending: undefined }]
  const visited = new Set<string>()
  const checked = new Set<string>()
  for (const state of queue) {
    const violation = isNew(
      checked,
      state.reaches.map(({ facts }) => facts.number)
    )
      ? violationIn(state)
      : undefined
    if (violation !== undefined) return { groupStates: queue.length, violation }
    for (const sending of choose(state.reaches.flatMap((reach) => reaches.sendingsOf(reach)))) {
      const { news, to } = sending
      const next = state.reaches.map((reach) => (reach.id === to.id ? to : reaches.after(reach, news)))
      if (
        isNew(
          visited,
          next.map(({ number }) => number)
        )
      )
        queue.push({ reaches: next, before: state, sending })
    }
  }
  return { groupStates: queue.length, violation: undefined }
}

const isNew = (known: Set<string>, numbers: ReadonlyArray<number>): boolean =>
  known.size < known.add(numbers.join()).size

function violationIn(state: GroupState): Violation | undefined {
  const [first, second, third] = state.reaches.map(({ facts }) => facts.list)
  for (const a of first!) {
    for (const b of second!) {
      for (const c of third!) {
        const rule = brokenRule([a, b, c])
        if (rule !== undefined) return { rule, facts: [a, b, c], state }
      }
    }
  }
  return undefined
}
