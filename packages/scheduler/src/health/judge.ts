/**
 * Decides which stores or scheduler members are faulty at this moment, as a pure function of their health reports
 * (docs/internals/decisions/0037-measured-health.md). Each gets at most one fault, the first that applies in this order: silent,
 * slow disk, slow process, bad links, lagging. The order matters because each fault also causes the symptoms of the
 * later faults.
 */
import type { metapb } from "@reefkv/wire"
import type { Fault, Floors, Subject } from "./Fault.ts"
import { cutAfterMs, judgeLinks, linkOf, standsOut } from "./links.ts"

/** A write that has not returned for this long is hung. */
const hungMs = 2_000
export const slowProcessMs = 300
/**
 * A process that exits can send messages to its peers for at most this long after its last heartbeat. A later message
 * proves that it is still running.
 */
const heardAfterEndMsMax = 2_000

export const judge = (subjects: ReadonlyArray<Subject>, floors: Floors): ReadonlyMap<number, Fault> => {
  const faults = new Map<number, Fault>()
  const running = subjects.filter(({ isSilent }) => !isSilent)
  for (const subject of subjects) if (subject.isSilent) faults.set(subject.id, whySilent(subject, running))

  for (const { id, report } of running) {
    const others = running.flatMap((other) => (other.id === id ? [] : (other.report ?? [])))
    const fault = report && whySlow(report, others, floors)
    if (fault !== undefined) faults.set(id, fault)
  }
  const sound = () => running.filter(({ id }) => !faults.has(id))
  for (const [id, fault] of judgeLinks(sound(), floors)) faults.set(id, fault)

  const witnesses = sound()
  const isAccused = (id: number) => [...faults.values()].some((one) => "peerIds" in one && one.peerIds.includes(id))
  for (const subject of witnesses) {
    const regions = witnesses.reduce((sum, leader) => sum + (linkOf(leader, subject)?.laggingRegions ?? 0), 0)
    if (regions > 0 && !isAccused(subject.id)) faults.set(subject.id, { kind: "lagging-store", regions })
  }
  return faults
}

const whySilent = (subject: Subject, running: ReadonlyArray<Subject>): Fault => {
  const { ageMs } = subject
  const hearing = running.filter((peer) => {
    const link = linkOf(peer, subject)
    if (link === undefined || link.unheardMs >= cutAfterMs(peer.report)) return false
    const hasProbed = link.roundTripMs > 0 || link.unconfirmedMs > 0
    return hasProbed && (ageMs === undefined || (peer.ageMs ?? 0) + link.unheardMs + heardAfterEndMsMax < ageMs)
  })
  if (hearing.length === 0) return { kind: "silent" }
  const isDeaf = hearing.every((peer) => (linkOf(peer, subject)?.unconfirmedMs ?? 0) >= cutAfterMs(peer.report))
  const peerIds = hearing.map(({ id }) => id)
  return { kind: "unreachable", direction: isDeaf ? "inbound" : "scheduler", peerIds, isShared: false }
}

/**
 * Returns the disk's sync latency minus the thread's timer delay, because a busy thread notices late that a sync has
 * ended.
 */
const diskMsOf = ({ pauseMs, syncMs }: metapb.HealthReport): number => Math.max(0, syncMs - pauseMs)

const whySlow = (
  report: metapb.HealthReport,
  others: ReadonlyArray<metapb.HealthReport>,
  floors: Floors
): Fault | undefined => {
  if (report.diskWaitMs >= Math.max(hungMs, floors.slowDiskMs)) {
    return { kind: "slow-disk", ms: report.diskWaitMs, isHung: true }
  }
  if (standsOut(diskMsOf(report), Math.min(...others.map(diskMsOf)), floors.slowDiskMs)) {
    return { kind: "slow-disk", ms: report.syncMs, isHung: false }
  }
  if (standsOut(report.pauseMs, Math.min(...others.map(({ pauseMs }) => pauseMs)), slowProcessMs)) {
    return { kind: "slow-process", ms: report.pauseMs }
  }
  return undefined
}

/**
 * True if probes have travelled in both directions on each link between the subject and `peers`. Until then, a report
 * without faults does not prove that the subject works.
 */
export const hasWorkingLinks = (subject: Subject, peers: ReadonlyArray<Subject>): boolean =>
  subject.report === undefined ||
  peers.every((peer) => {
    if (peer.report === undefined) return true
    return [linkOf(subject, peer), linkOf(peer, subject)].every(
      (link) => link === undefined || (link.roundTripMs > 0 && link.unheardMs < cutAfterMs(subject.report, peer.report))
    )
  })

/**
 * Returns the faults that a process can detect from its own report alone, for the `/ready` endpoint. The process cannot
 * distinguish a network partition from the failure of all its peers.
 */
export const ownFaults = (report: metapb.HealthReport | undefined): ReadonlyArray<string> => {
  if (report === undefined) return []
  const limitMs = cutAfterMs(report)
  // Count missing probes only on a link with a measured round trip, because peers of earlier releases never send
  // probes.
  const isCut = ({ roundTripMs, unconfirmedMs, unheardMs }: metapb.LinkReport) =>
    unconfirmedMs >= limitMs || (roundTripMs > 0 && unheardMs >= limitMs)
  const { links } = report
  // Missing probes from the only peer are not enough: that peer may be a dead learner, which the process does not need
  // to serve requests.
  const isCutOff = links.every(isCut) && (links.length > 1 || links.some((link) => link.unconfirmedMs >= limitMs))
  return [
    ...(report.diskWaitMs >= hungMs ? [`the disk hangs: a write has not returned for ${report.diskWaitMs} ms`] : []),
    ...(isCutOff ? ["it is cut off from all its peers"] : [])
  ]
}
