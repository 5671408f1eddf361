/** The safety rules that every state of the group must keep. */
import type { Entry } from "../../../src/raft/types.ts"
import type { Voter } from "./Voter.ts"

/** What the rules need to know of one voter. */
export interface Facts {
  readonly id: number
  readonly term: number
  readonly isLeader: boolean
  readonly hasLease: boolean
  readonly wonTerms: ReadonlyArray<number>
  readonly log: ReadonlyArray<Entry>
  readonly applied: ReadonlyArray<Entry>
  readonly error: string | undefined
}

export const factsOf = ({ id, node, wonTerms, disk, applied, error }: Voter): Facts => ({
  id,
  term: node.term,
  isLeader: node.isLeader,
  hasLease: node.leaseBasis() !== undefined,
  wonTerms,
  log: disk.all(),
  applied,
  error
})

const isSame = (a: Entry, b: Entry | undefined): boolean => a.term === b?.term && a.data[0] === b.data[0]
const startsWith = (log: ReadonlyArray<Entry>, prefix: ReadonlyArray<Entry>, length = prefix.length): boolean => {
  for (let i = 0; i < length; i++) if (!isSame(prefix[i]!, log[i])) return false
  return true
}

/** Returns the first rule that the group breaks. */
export function brokenRule(group: ReadonlyArray<Facts>): string | undefined {
  for (const a of group) {
    if (a.error !== undefined) return `error in voter ${a.id}: ${a.error}`
    let copies = 0
    for (const b of group) {
      if (startsWith(b.log, a.applied)) copies++
      else if (b.isLeader && b.term >= a.term) return `lost entry: leader ${b.id} lacks an entry that ${a.id} applied`
      for (const term of a.wonTerms) {
        const isWonTwice =
          a === b ? a.wonTerms.indexOf(term) !== a.wonTerms.lastIndexOf(term) : b.wonTerms.includes(term)
        if (isWonTwice) return `two leaders: ${a.id} and ${b.id} have won term ${term}`
      }
      let common = Math.min(a.log.length, b.log.length)
      while (common > 0 && a.log[common - 1]!.term !== b.log[common - 1]!.term) common--
      if (!startsWith(a.log, b.log, common)) return `log matching: ${a.id} and ${b.id} differ up to entry ${common}`
      const lastWon = b.wonTerms.at(-1) ?? 0
      if (a.hasLease && lastWon > a.term) {
        return `broken lease: ${a.id} has a lease in term ${a.term}, and ${b.id} has won term ${lastWon}`
      }
    }
    if (2 * copies <= group.length) return `lost entry: no majority stores an entry that ${a.id} applied`
  }
  return undefined
}
