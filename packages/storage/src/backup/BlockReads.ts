/**
 * Runs the read of a backup's block between its checks:
 *
 *   the engine's pages, once for each backup ─▶ known mismatches of the region ─▶ the read ─▶ the digests of what was read ─▶ reply
 *
 * A replica with a mismatch halts, and the client reads the block from the next leader. An only copy answers `damaged`.
 */
import type { ReadRequest, RegionStatus, RouterService } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { epochOf, regionError } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { BackupRead, WalkPlan } from "../command/Command.ts"
import type { Reads, Refuse } from "../command/Reads.ts"
import { answerToFailure } from "../region/readFailure.ts"
import { type Fork, fiberFailure } from "../region/SlicedReads.ts"
import type { PageChecks, PageVerdict } from "./PageChecks.ts"
import type { RowChecks } from "./RowChecks.ts"

export interface BlockReadsParts {
  readonly router: RouterService
  readonly reads: Reads
  readonly pageChecks: PageChecks
  readonly rowChecks: RowChecks
  readonly fork: Fork
}

export interface BlockRead<Response> {
  readonly request: ReadRequest
  readonly plan: WalkPlan<Response>
  readonly backup: BackupRead
  readonly refuse: Refuse
  readonly done: (response: Response) => void
}

/** After a split or a replacement of the peer, the store may have deleted the rows together with their mismatch. */
const hasSameRange = (before: RegionStatus, now: RegionStatus): boolean =>
  before.peerId === now.peerId && epochOf(before.region).version === epochOf(now.region).version

const isCorruptPage = (verdict: PageVerdict): boolean =>
  typeof verdict !== "string" && verdict.reason === "corrupt" && verdict.isUnreadable !== true

export class BlockReads {
  private readonly parts: BlockReadsParts

  constructor(parts: BlockReadsParts) {
    this.parts = parts
  }

  run<Response>(block: BlockRead<Response>): void {
    const { backupTs, onVerdict } = block.backup
    const { pageChecks, router, rowChecks } = this.parts
    // A comparison copies nothing, so only a mismatch in the rows that it reads stops it.
    if (backupTs === 0n) return void this.read(block, { isRepeated: false })
    const { regionId } = block.request.header
    const region = router.region(regionId)?.region
    const known = region && rowChecks.ofRegion(region)
    const onKnown: typeof onVerdict = (verdict) => {
      onVerdict(known === undefined || isCorruptPage(verdict) ? verdict : known)
      this.read(block, { isRepeated: false })
    }
    // The client sees the error of an only copy. It must not depend on whether the background check came first.
    if (known === undefined || router.isOnlyCopy?.(regionId) === true) pageChecks.ask(backupTs, onKnown)
    else onKnown(known)
  }

  private read<Response>(block: BlockRead<Response>, { isRepeated }: { readonly isRepeated: boolean }): void {
    const { backup, done, plan, refuse, request } = block
    const { fork, reads, router, rowChecks } = this.parts
    if (!rowChecks.canCheck) return void reads.walk(request, plan, refuse, done)
    const { regionId } = request.header
    const before = router.region(regionId)
    // The reply is made only after the check.
    reads.walk(request, { ...plan, reply: () => undefined }, refuse, () => {
      const answer = (exit: Exit.Exit<EngineError | undefined>): void => {
        const now = router.region(regionId)
        if (Exit.isFailure(exit)) refuse(fiberFailure(exit.cause))
        else if (exit.value !== undefined) refuse(answerToFailure(router, regionId, exit.value))
        else if (before === undefined || now === undefined || !hasSameRange(before, now) || now.damage !== undefined)
          refuse(regionError.regionNotFound(regionId))
        // A range deletion clears a mismatch, so the check may have missed one. The second read has a check before it and one after
        // it. More attempts would let frequent deletions starve the backup.
        else if (now.lastDeleteRangeIndex !== before.lastDeleteRangeIndex && !isRepeated)
          this.read(block, { isRepeated: true })
        else done(plan.reply())
      }
      const check = rowChecks.verify(regionId, backup.rowsRead())
      fork(Effect.asVoid(Effect.onExit(check, (exit) => Effect.sync(() => answer(exit)))))
    })
  }
}
