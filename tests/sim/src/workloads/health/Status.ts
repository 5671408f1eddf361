/** Polls the leading scheduler for the status that `GET /status` returns. */
import { isRisk, type Problem } from "@reefkv/scheduler"
import { problemsWithRisks } from "@reefkv/server"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"

const askEveryMs = 500
/** An answer that is older than this is ignored. */
const answerLifeMs = 3 * askEveryMs

export class Status {
  private last: { readonly atMs: number; readonly lines: ReadonlyArray<Problem> } | undefined
  private wellSinceMs = 0
  private readonly run: Run

  constructor(run: Run) {
    this.run = run
    const ask = () =>
      run.cluster.scheduler.ask((service) => Effect.map(problemsWithRisks(service), (all) => this.onAnswer(all)))
    run.world.repeat(() => askEveryMs, ask)
  }

  /** The problems that keep the status from being "All is well". Undefined if no scheduler answers. */
  get lines(): ReadonlyArray<Problem> | undefined {
    const { last } = this
    return last !== undefined && this.run.world.nowMs - last.atMs <= answerLifeMs ? last.lines : undefined
  }
  get isWell(): boolean {
    return this.lines?.length === 0
  }
  /** How long the status has been "All is well" without interruption. */
  get wellForMs(): number {
    return this.isWell ? this.last!.atMs - this.wellSinceMs : 0
  }
  get text(): string {
    if (this.isWell) return "All is well"
    return this.lines?.map(({ kind, text }) => `[${kind}] ${text}`).join(" | ") ?? "no answer"
  }

  private onAnswer(problems: ReadonlyArray<Problem>): void {
    const { isWell: wasWell, run, text: before } = this
    const atMs = run.world.nowMs
    this.last = { atMs, lines: problems.filter((problem) => !isRisk(problem)) }
    if (!wasWell) this.wellSinceMs = atMs
    run.count(this.isWell ? "statusWell" : "statusNotWell")
    if (this.text !== before) run.world.log(`status: ${this.text}`)
  }
}
