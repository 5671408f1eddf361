/**
 * Checks that a fault on some machines does not make unrelated calls fail. The checker uses only recorded observations,
 * so it also works for real processes on a busy machine.
 *
 * A *sighting* is one observation of a Raft group's leader and members. The *span* of a call begins with the last
 * sighting before the client's previous call, because the client may have cached an earlier leader until then. The span
 * ends with the first sighting after the call.
 *
 * A call is *protected*, and must not fail, if each Raft group that it needs had an undisturbed leader and a quorum of
 * undisturbed voters in every sighting of the span. A machine with a fault counts as disturbed for the checker's whole
 * life, even between two repetitions of its fault.
 */
import { metapb } from "@reefkv/wire"

const { DemotingVoter, IncomingVoter, Voter } = metapb.PeerRole

/** What the leader of a group reported at some moment between `asked` and `answered`. All times are of one clock. */
export interface Sighting {
  readonly asked: number
  readonly answered: number
  readonly leader: string
  readonly term: number
  readonly peers: ReadonlyArray<{ readonly id: number; readonly machine: string; readonly role: number }>
}

/**
 * A call of a client on an undisturbed machine. A client makes one call at a time, and always needs the same Raft
 * groups.
 */
export interface Call {
  readonly client: string
  readonly groups: ReadonlyArray<string>
  readonly called: number
  readonly returned: number
  readonly error: string | undefined
}

export interface BystanderVerdict {
  readonly protectedCalls: number
  /** Calls that failed and were not protected. */
  readonly excusedErrors: number
  /** One sentence for each protected call that failed. */
  readonly harmed: ReadonlyArray<string>
  /**
   * The number of replicas that were created after the first sighting of their group, whether on a new store or on the
   * same store.
   */
  readonly moves: number
}

export class Bystanders {
  private readonly disturbed: ReadonlySet<string>
  private readonly excusesElections: boolean
  private readonly sightings = new Map<string, Array<Sighting>>()
  private readonly calls: Array<Call> = []

  /**
   * With `excusesElections`, a call is only protected if the term did not change during its span. Tests of real
   * processes need this, because a busy machine can cause an election, and a leader between two sightings would go
   * unnoticed.
   */
  constructor(disturbed: ReadonlyArray<string>, { excusesElections }: { readonly excusesElections: boolean }) {
    this.disturbed = new Set(disturbed)
    this.excusesElections = excusesElections
  }

  /** Records a sighting. The sightings of each group must be recorded in chronological order. */
  see(group: string, sighting: Sighting): void {
    this.sightings.getOrInsert(group, []).push(sighting)
  }
  add(call: Call): void {
    this.calls.push(call)
  }

  verdict(): BystanderVerdict {
    const previous = new Map<string, number>()
    const harmed: Array<string> = []
    let [protectedCalls, excusedErrors] = [0, 0]
    for (const { called, client, error, groups, returned } of this.calls) {
      const since = previous.get(client)
      previous.set(client, called)
      if (since === undefined || !groups.every((group) => this.isUndisturbed(group, since, returned))) {
        if (error !== undefined) excusedErrors++
        continue
      }
      protectedCalls++
      if (error === undefined) continue
      const when = `from ${Math.round(called)} to ${Math.round(returned)} ms`
      harmed.push(`the call of ${client} ${when} had an undisturbed leader and quorum, and failed: ${error}`)
    }
    return { protectedCalls, excusedErrors, harmed, moves: this.moves() }
  }

  private isUndisturbed(group: string, from: number, to: number): boolean {
    const all = this.sightings.get(group) ?? []
    const first = all.findLastIndex(({ answered }) => answered <= from)
    const last = all.findIndex(({ asked }) => asked >= to)
    if (first < 0 || last < 0) return false
    return all
      .slice(first, last + 1)
      .every(
        ({ leader, peers, term }) =>
          !this.disturbed.has(leader) && this.hasQuorum(peers) && (!this.excusesElections || term === all[first]!.term)
      )
  }

  /**
   * Returns true if the undisturbed voters form a quorum. A joint state needs a majority of both the old and the new
   * voters.
   */
  private hasQuorum(peers: Sighting["peers"]): boolean {
    return [IncomingVoter, DemotingVoter].every((joint) => {
      const voters = peers.filter(({ role }) => role === Voter || role === joint)
      return 2 * voters.filter(({ machine }) => this.disturbed.has(machine)).length < voters.length
    })
  }

  private moves(): number {
    let moves = 0
    for (const all of this.sightings.values())
      moves += new Set(all.flatMap(({ peers }) => peers.map(({ id }) => id))).size - all[0]!.peers.length
    return moves
  }
}
