/**
 * Turns measured faults (health/Verdict.ts) and notices into problems with a text and advice. Used both for stores and
 * for the members of a scheduler group.
 */
import { type metapb, type StoreId, terminalLine } from "@reefkv/wire"
import { duration, listOf } from "../common/words.ts"
import { type Problem, type ProblemKind, problemSeverities } from "../contract/Problem.ts"
import { type Fault, isShared } from "../health/Fault.ts"
import { noticeKinds, noticesMax } from "../health/Notices.ts"

export interface Named {
  /** The name to show, such as `store 4 (10.0.0.1:20160)`. */
  readonly name: string
  /** See `Problem.machine`. */
  readonly machine: string
  readonly storeIds: ReadonlyArray<StoreId>
}

export const problemOf = (of: Named, kind: ProblemKind, text: string, advice: string): Problem => ({
  kind,
  severity: problemSeverities[kind],
  count: 1,
  text,
  advice,
  storeIds: of.storeIds,
  regionIds: [],
  machine: of.machine
})

const keepOthers = "Do not stop another machine until this is repaired."

/**
 * Returns the problem that describes a fault. The fault `silent` is left to the caller, because its advice differs
 * between stores and scheduler members.
 */
export const faultProblems = (
  id: number,
  fault: Fault | undefined,
  namedOf: (id: number) => Named
): ReadonlyArray<Problem> => {
  if (fault === undefined || fault.kind === "silent") return []
  const own = namedOf(id)
  const peers = "peerIds" in fault ? fault.peerIds.map(namedOf) : []
  const [text, advice] = sentencesOf(fault, own.name, listOf(peers.map(({ name }) => name)))
  const ends = [own, ...(isShared(fault) ? peers : [])]
  const storeIds = ends.flatMap((one) => one.storeIds)
  // Attribute a bad link to the end whose address sorts first. The stores and the schedulers of two nodes must name the
  // same end, or the status would show the link as two problems.
  const machine = fault.kind === "bad-network" ? ends.map((one) => one.machine).sort()[0]! : own.machine
  return [problemOf({ ...own, machine, storeIds }, fault.kind, text, `${advice} ${keepOthers}`)]
}

const sentencesOf = (
  fault: Exclude<Fault, { readonly kind: "silent" }>,
  name: string,
  peers: string
): readonly [text: string, advice: string] => {
  switch (fault.kind) {
    case "slow-disk":
      return fault.isHung
        ? [
            `the disk of ${name} hangs: a write has not returned for ${duration(fault.ms)}`,
            "Check the disk and the kernel's log."
          ]
        : [
            `the disk of ${name} is slow: a write takes ${fault.ms} ms`,
            "Check the disk, its limits in the cloud, and other programs that use it."
          ]
    case "slow-process":
      return [
        `${name} is slow: its thread stands still for ${fault.ms} ms at a time`,
        "Check the machine's CPU, swap and disk, and the limits of the container."
      ]
    case "unreachable":
      return [
        {
          inbound: `${name} is unreachable: it receives nothing from ${peers}`,
          outbound: `${name} is cut off: its messages do not reach ${peers}`,
          both: `${name} is cut off from ${peers}`,
          scheduler: `${name} runs, but is cut off from the scheduler that leads`
        }[fault.direction],
        "Check firewalls, routes, certificates and the advertised addresses."
      ]
    case "bad-network": {
      const loss = fault.lostPercent === 0 ? "" : `, and ${fault.lostPercent} % of the messages are lost`
      return [
        `the network ${fault.isShared ? `between ${name} and ${peers}` : `of ${name}`} is bad: a round trip takes ${fault.roundTripMs} ms${loss}`,
        "Look for lost packets and full links. If the machines are that far apart, raise slow-network."
      ]
    }
    case "lagging-store":
      return [
        `${name} is behind the leaders of ${fault.regions} ${fault.regions === 1 ? "region" : "regions"}`,
        "It catches up by itself after a restart. If it lasts, see its log."
      ]
  }
}

/** Turns a process's notices into problems. Notices of unknown kinds, which a later release may send, are left out. */
export const noticeProblems = (of: Named, notices: ReadonlyArray<metapb.Notice> = []): ReadonlyArray<Problem> =>
  notices.slice(0, noticesMax).flatMap(({ advice, kind, text }) => {
    const known = noticeKinds.find((one) => one === kind)
    return known === undefined
      ? []
      : [problemOf(of, known, terminalLine(`${of.machine}: ${text}`), terminalLine(advice))]
  })

export const unmeasuredProblems = (all: ReadonlyArray<Named>): ReadonlyArray<Problem> =>
  all.length === 0
    ? []
    : [
        {
          kind: "unmeasured",
          severity: problemSeverities.unmeasured,
          count: all.length,
          text: `${listOf(all.map(({ name }) => name))} ${all.length === 1 ? "has" : "have"} not been measured yet`,
          advice: "That takes a few seconds after a start, or after a change of the schedulers' leader.",
          storeIds: all.flatMap(({ storeIds }) => storeIds),
          regionIds: []
        }
      ]
