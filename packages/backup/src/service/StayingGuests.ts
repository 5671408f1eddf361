import type { BackupRequest } from "@reefkv/wire/internal/backupReport"
import { silenceMsMax } from "../handover/timing.ts"

/** The guests of a durable database. Their jobs and locks outlast the owner, so only the last process releases the archive. */
export class StayingGuests {
  private readonly nowMs: () => number
  private readonly askedAtMs = new Map<string, number>()

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  onRequest(request: BackupRequest): void {
    const [verb, id = ""] = request.split(" ")
    if (verb === "stay") this.askedAtMs.set(id, this.nowMs())
    if (verb === "leave") this.askedAtMs.delete(id)
    this.forgetSilent()
  }

  hasAny(): boolean {
    this.forgetSilent()
    return this.askedAtMs.size > 0
  }

  private forgetSilent(): void {
    for (const [id, atMs] of this.askedAtMs) if (this.nowMs() - atMs > silenceMsMax) this.askedAtMs.delete(id)
  }
}
