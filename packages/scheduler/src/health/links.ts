/**
 * Finds the bad network links in the health reports, and decides which end of each link is faulty. Both ends report a
 * bad link, but usually only one end causes it.
 */
import type { metapb } from "@reefkv/wire"
import type { Fault, Floors, Subject } from "./Fault.ts"

/** A link counts as down after this time without a probe, or after `cutProbes` probe intervals if that is longer. */
const cutMsMin = 2_000
const cutProbes = 6
const lostPercentMin = 12
/** A value is bad if it is above its threshold, and this many times the best value. */
const outlierFactor = 4

/**
 * True if the value reaches the threshold `floor` and is an outlier compared with `best`. From `certainFactor` times
 * the threshold, a value is bad even if all other values are as high.
 */
export const standsOut = (value: number, best: number, floor: number, certainFactor = 5): boolean =>
  value >= floor && (value >= best * outlierFactor || value >= floor * certainFactor)

export const linkOf = (from: Subject, to: Subject): metapb.LinkReport | undefined =>
  from.report?.links.find(({ storeId }) => storeId === to.id)

export const cutAfterMs = (...reports: ReadonlyArray<metapb.HealthReport | undefined>): number =>
  Math.max(cutMsMin, ...reports.map((report) => cutProbes * (report?.probeIntervalMs ?? 0)))

interface Pair {
  readonly ends: readonly [Subject, Subject]
  /** For each of the two ends, true if it receives nothing from the opposite end. */
  readonly isDeaf: readonly [boolean, boolean]
  readonly roundTripMs: number
  readonly lostPercent: number
}

const receivesNothing = (to: Subject, from: Subject): boolean => {
  const limitMs = cutAfterMs(to.report, from.report)
  const [ofReceiver, ofSender] = [linkOf(to, from), linkOf(from, to)]
  if (ofSender === undefined) return false
  // A store tracks and answers every probe. If the receiver lists no link to the sender, it has therefore received no
  // probe from it.
  if (ofReceiver === undefined) return ofSender.unheardMs >= limitMs
  return ofReceiver.unheardMs >= limitMs || ofSender.unconfirmedMs >= limitMs
}

/**
 * Combines the reports of both ends of each link. A subject without a report is left out, because it sends no probes
 * and its links are unknown.
 */
const pairsOf = (subjects: ReadonlyArray<Subject>): ReadonlyArray<Pair> =>
  subjects.flatMap((a, at) =>
    subjects.slice(at + 1).flatMap((b): ReadonlyArray<Pair> => {
      if (a.report === undefined || b.report === undefined) return []
      const links = [linkOf(a, b), linkOf(b, a)].filter((link) => link !== undefined)
      if (links.length === 0) return []
      // Subtract the timer delays of both ends from the round trip, because a busy thread reads its messages late.
      const busyMs = 2 * (a.report.pauseMs + b.report.pauseMs)
      return [
        {
          ends: [a, b],
          isDeaf: [receivesNothing(a, b), receivesNothing(b, a)],
          roundTripMs: Math.max(0, ...links.map(({ roundTripMs }) => roundTripMs - busyMs)),
          lostPercent: Math.max(...links.map(({ lostPercent }) => lostPercent))
        }
      ]
    })
  )

const isCut = ({ isDeaf }: Pair): boolean => isDeaf[0] || isDeaf[1]

/**
 * Returns the network faults by subject id. `subjects` must have no other fault, because a store that is dead or waits
 * for its disk answers late even on a good network.
 */
export const judgeLinks = (subjects: ReadonlyArray<Subject>, floors: Floors): ReadonlyMap<number, Fault> => {
  const pairs = pairsOf(subjects)
  const open = pairs.filter((pair) => !isCut(pair))
  const bestMs = open.reduce((best, pair) => Math.min(best, pair.roundTripMs), Number.POSITIVE_INFINITY)
  const bestPercent = open.reduce((best, pair) => Math.min(best, pair.lostPercent), Number.POSITIVE_INFINITY)
  let bad = pairs.filter(
    (pair) =>
      isCut(pair) ||
      standsOut(pair.roundTripMs, bestMs, floors.slowNetworkMs) ||
      standsOut(pair.lostPercent, bestPercent, lostPercentMin, 2)
  )
  const faults = new Map<number, Fault>()
  const touching = (all: ReadonlyArray<Pair>, subject: Subject) => all.filter(({ ends }) => ends.includes(subject))
  // Blame the subjects with the most bad links, provided that more than half of their links are bad. Their bad links
  // then no longer count against any other subject.
  while (bad.length > 0) {
    const suspects = subjects
      .map((subject) => ({ subject, own: touching(bad, subject) }))
      .filter(({ own, subject }) => own.length >= 2 && own.length * 2 > touching(pairs, subject).length)
    const most = Math.max(...suspects.map(({ own }) => own.length))
    const blamed = suspects.filter(({ own }) => own.length === most)
    if (blamed.length === 0 || (blamed.length + faults.size) * 2 > subjects.length) break
    for (const { own, subject } of blamed) faults.set(subject.id, faultOf(subject, own, false))
    bad = bad.filter(({ ends }) => !ends.some(({ id }) => faults.has(id)))
  }
  // Report each remaining bad link at only one of its ends. If only one end receives nothing, choose that end.
  const byEnd = Map.groupBy(bad, ({ ends, isDeaf }) => (isDeaf[1] && !isDeaf[0] ? ends[1] : ends[0]))
  for (const [subject, own] of byEnd) faults.set(subject.id, faultOf(subject, own, true))
  return faults
}

const faultOf = (subject: Subject, pairs: ReadonlyArray<Pair>, isShared: boolean): Fault => {
  const sideOf = ({ ends }: Pair) => (ends[0] === subject ? ([0, 1] as const) : ([1, 0] as const))
  const peersOf = (some: ReadonlyArray<Pair>) => some.map((pair) => pair.ends[sideOf(pair)[1]].id)
  const cut = pairs.filter(isCut)
  if (cut.length === 0) {
    return {
      kind: "bad-network",
      roundTripMs: Math.max(...pairs.map(({ roundTripMs }) => roundTripMs)),
      lostPercent: Math.max(...pairs.map(({ lostPercent }) => lostPercent)),
      peerIds: peersOf(pairs),
      isShared
    }
  }
  const isInbound = cut.some((pair) => pair.isDeaf[sideOf(pair)[0]])
  const isOutbound = cut.some((pair) => pair.isDeaf[sideOf(pair)[1]])
  const direction = isInbound && isOutbound ? "both" : isInbound ? "inbound" : "outbound"
  return { kind: "unreachable", direction, peerIds: peersOf(cut), isShared }
}
