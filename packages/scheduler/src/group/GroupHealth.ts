/**
 * Applies the scheduler's fault detection (`Verdict`) to the members of the group. Each member's replica measures its
 * disk and its links as a store does, and the Hello responses carry these reports. So every member judges all members
 * continuously, and a new leader has a verdict from the start.
 */

import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { Problem } from "../contract/Problem.ts"
import type { Fault, Floors, Subject } from "../health/Fault.ts"
import type { Notice } from "../health/Notices.ts"
import { Verdict } from "../health/Verdict.ts"
import { faultProblems, type Named, noticeProblems, unmeasuredProblems } from "../problems/faultProblems.ts"
import { nameProblems } from "../problems/nameProblems.ts"
import type { GroupLinks } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"

export class GroupHealth {
  /**
   * The fault thresholds. They come from the process's settings, or from its last term as leader, which includes
   * changes made with `ctl config`.
   */
  config: Effect.Effect<Floors>
  private readonly verdict = new Verdict()
  private readonly answers = new Map<number, { report: metapb.HealthReport | undefined; atMs: number }>()
  private readonly view: GroupView
  private readonly notices: () => ReadonlyArray<Notice>
  private readonly nowMs: () => number

  constructor(view: GroupView, floors: Floors, notices: () => ReadonlyArray<Notice>, nowMs: () => number) {
    this.view = view
    this.config = Effect.succeed(floors)
    this.notices = notices
    this.nowMs = nowMs
  }

  faultOf(memberId: number): Fault | undefined {
    return this.verdict.faultOf(memberId)
  }
  /**
   * True if the member should not lead, because it is faulty or recently was. At most a minority of the members is
   * avoided.
   */
  avoids(memberId: number): boolean {
    return this.verdict.avoids(memberId)
  }

  /** This member's own report. Undefined until its replica runs. */
  report(): metapb.HealthReport | undefined {
    const report = this.view.router?.health?.()
    return report && { ...report, notices: this.notices().map((notice) => metapb.Notice.create(notice)) }
  }

  /** Wraps the links, so that they record the health report in each answer. */
  reading(links: GroupLinks): GroupLinks {
    return {
      join: (address, request, timeoutMs) => links.join(address, request, timeoutMs),
      hello: (address, request, timeoutMs) =>
        Effect.tap(links.hello(address, request, timeoutMs), ({ health, receiver }) =>
          Effect.sync(() => {
            if (receiver !== undefined) this.answers.set(receiver.id, { report: health, atMs: this.nowMs() })
          })
        )
    }
  }

  readonly update: Effect.Effect<void> = Effect.suspend(() => Effect.map(this.config, (floors) => this.judge(floors)))

  private judge(floors: Floors): void {
    const { answers, view } = this
    const nowMs = this.nowMs()
    const subjects = view.members().map((member): Subject => {
      const { id } = member
      if (id === view.self.id) return { id, report: this.report(), ageMs: 0, isSilent: false }
      const answer = answers.get(id)
      const isSilent = !view.answers(member)
      return { id, report: answer?.report, ageMs: answer && nowMs - answer.atMs, isSilent }
    })
    for (const id of answers.keys()) if (!subjects.some((subject) => subject.id === id)) answers.delete(id)
    this.verdict.update(subjects, floors, nowMs)
  }

  problems(isNode: (address: string) => boolean): ReadonlyArray<Problem> {
    const { verdict, view } = this
    const namedOf = (id: number): Named => {
      const { address = "", name = `${id}` } = view.member(id) ?? {}
      return { name: `scheduler ${name === address ? name : `${name} (${address})`}`, machine: address, storeIds: [] }
    }
    const isSilent = (id: number) => verdict.faultOf(id)?.kind === "silent"
    const running = view.members().flatMap(({ id }) => (isSilent(id) ? [] : [id]))
    const reportOf = (id: number) => (id === view.self.id ? this.report() : this.answers.get(id)?.report)
    return [
      ...view.problems(isNode),
      ...running.flatMap((id) => faultProblems(id, verdict.faultOf(id), namedOf)),
      ...running.flatMap((id) => noticeProblems(namedOf(id), reportOf(id)?.notices)),
      ...nameProblems(running.map((id) => ({ ...namedOf(id), notices: reportOf(id)?.notices }))),
      ...unmeasuredProblems(running.filter((id) => !verdict.isMeasured(id)).map(namedOf))
    ]
  }
}
