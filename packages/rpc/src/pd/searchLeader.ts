/**
 * One search for the leader. It asks the members in order with GetMembers. If a follower names a leader, that member is
 * asked next. The search ends when a member says that it leads, or when each member has answered or failed once.
 *
 * An unresponsive member does not block the search: after `patienceMs`, the next member is asked in parallel. When all
 * members have been asked, the members that have answered are asked again, because they may have elected another leader
 * meanwhile.
 *
 * In the first search, the order of the configured addresses decides which cluster is meant, not which address answers
 * first. An answer is therefore held back until the earlier addresses have answered, unless it lists them as members of
 * its own cluster.
 */
import type { ClusterId } from "@reefkv/wire"
import { Effect, Latch } from "effect"
import { LEARNT_MAX, listsAddress, type Members, type MembersAnswer } from "./Members.ts"
import { type MemberReport, type NoLeader, noLeader } from "./NoLeader.ts"

export interface SearchParts {
  readonly members: Members
  /** Sends GetMembers to an address. It must end by itself, at the latest when no time is left. */
  readonly ask: (address: string) => Effect.Effect<MembersAnswer>
  readonly hasTime: () => boolean
  readonly patienceMs: number
}

export const searchLeader = Effect.fnUntraced(function* ({
  ask,
  hasTime,
  members,
  patienceMs
}: SearchParts): Effect.fn.Return<{ readonly address: string; readonly clusterId: ClusterId }, NoLeader> {
  /** The report of each member that was asked. It is undefined until the member's first answer. */
  const reports = new Map<string, MemberReport | undefined>()
  const namedBy = new Map<string, string>()
  const open = new Set<string>()
  const answers: Array<readonly [string, MembersAnswer]> = []
  const answered = Latch.makeUnsafe(false)
  // Limit the number of addresses, so that members that keep naming new addresses cannot prolong the search for ever.
  const askedMax = members.addresses.length + LEARNT_MAX

  const unasked = () =>
    hasTime() && reports.size < askedMax ? members.addresses.find((one) => !reports.has(one)) : undefined
  const start = (address: string) => {
    if (!reports.has(address)) reports.set(address, undefined)
    open.add(address)
    return Effect.forkChild(
      Effect.map(ask(address), (answer) => {
        answers.push([address, answer])
        answered.openUnsafe()
      }),
      { startImmediately: true }
    )
  }

  const isEligible = ([address, answer]: (typeof answers)[number]): boolean => {
    const earlier = [...open].slice(0, [...open].indexOf(address))
    return members.clusterId !== undefined || earlier.every((one) => listsAddress(answer, one))
  }

  const first = unasked()
  if (first !== undefined) yield* start(first)
  while ([...reports.values()].includes(undefined)) {
    const hasOthers = unasked() !== undefined || open.size < reports.size
    yield* hasOthers ? Effect.timeoutOption(answered.await, patienceMs) : answered.await
    answered.closeUnsafe()
    const isSilent = !answers.some(isEligible)
    let next: string | undefined
    for (let at = answers.findIndex(isEligible); at >= 0; at = answers.findIndex(isEligible)) {
      const [address, answer] = answers.splice(at, 1)[0]!
      open.delete(address)
      const verdict = members.onAnswer(address, answer)
      if (verdict.type === "leader") return verdict
      reports.set(address, verdict)
      if (verdict.type !== "follower") continue
      namedBy.set(verdict.leader, address)
      if (!reports.has(verdict.leader) && unasked() !== undefined) next = verdict.leader
    }
    next ??= unasked()
    if (next !== undefined) yield* start(next)
    else if (isSilent && hasTime()) for (const address of reports.keys()) if (!open.has(address)) yield* start(address)
  }
  return yield* noLeader(
    [...reports.values()].flatMap((report) =>
      report?.type === "failed" ? { ...report, namedBy: namedBy.get(report.address) } : (report ?? [])
    )
  )
})
