/**
 * Reads one block of a backup, with integrity checks before and after the read:
 *
 * 1. Check the engine's pages, once for each backup.
 * 2. Look for digest mismatches that are already known in the region.
 * 3. Read the block.
 * 4. Verify the digests of the rows that were read, and reply.
 *
 * A replica with a mismatch halts, and the client reads the block from the next leader. If the replica is the region's
 * only copy, it answers `damaged`.
 */
import type { ReadRequest, RegionStatus, RouterService } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { epochOf, regionError } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { BackupRead, WalkPlan } from "../command/Command.ts"
import type { Reads, Refuse } from "../command/Reads.ts"
import type { PageChecks, PageVerdict } from "../region/PageChecks.ts"
import type { RowChecks } from "../region/RowChecks.ts"
import { answerToFailure } from "../region/readFailure.ts"
import { type Fork, fiberFailure } from "../region/SlicedReads.ts"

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

/**
 * Returns true if the replica has not been split, merged or replaced. Otherwise the store may have deleted the rows
 * that were read, together with the record of their mismatch.
 */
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
    // A read that only compares with an earlier backup skips the checks before the read. It copies nothing, so only a
    // mismatch in its own rows matters.
    if (backupTs === 0n) return void this.read(block, { isRepeated: false })
    const { regionId } = block.request.header
    const region = router.region(regionId)?.region
    const known = region && rowChecks.ofRegion(region)
    const onKnown: typeof onVerdict = (verdict) => {
      onVerdict(known === undefined || isCorruptPage(verdict) ? verdict : known)
      this.read(block, { isRepeated: false })
    }
    // If the region has no other replica, check the engine's pages even if a mismatch is already known.
    // The client then gets the error, which must be the same whether or not the background check found the damage first.
    if (known === undefined || router.isOnlyCopy?.(regionId) === true) pageChecks.ask(backupTs, onKnown)
    else onKnown(known)
  }

  private read<Response>(block: BlockRead<Response>, { isRepeated }: { readonly isRepeated: boolean }): void {
    const { backup, done, plan, refuse, request } = block
    const { fork, reads, router, rowChecks } = this.parts
    if (!rowChecks.canCheck) return void reads.walk(request, plan, refuse, done)
    const { regionId } = request.header
    const before = router.region(regionId)
    // Build the reply only after the digests are verified.
    reads.walk(request, { ...plan, reply: () => undefined }, refuse, () => {
      const answer = (exit: Exit.Exit<EngineError | undefined>): void => {
        const now = router.region(regionId)
        if (Exit.isFailure(exit)) refuse(fiberFailure(exit.cause))
        else if (exit.value !== undefined) refuse(answerToFailure(router, regionId, exit.value))
        else if (before === undefined || now === undefined || !hasSameRange(before, now) || now.damage !== undefined)
          refuse(regionError.regionNotFound(regionId))
        // Read again if a range was deleted meanwhile. A range deletion clears mismatches, so the check may have missed
        // one. One repetition is enough, because that read has a check both before and after it. More attempts would
        // let frequent deletions starve the backup.
        else if (now.lastDeleteRangeIndex !== before.lastDeleteRangeIndex && !isRepeated)
          this.read(block, { isRepeated: true })
        else done(plan.reply())
      }
      const check = rowChecks.verify(regionId, backup.rowsRead())
      fork(Effect.asVoid(Effect.onExit(check, (exit) => Effect.sync(() => answer(exit)))))
    })
  }
}
