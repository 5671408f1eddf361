/**
 * What the pages know: the last sent row of everything, as JSON. From it follow the whole state, for a new page, and the next
 * change, for all others. A heartbeat marks its region; only marked regions are looked at for a change, and one whose row is
 * the same as before is left out. All pages get the same text, which is made once.
 */
import type { RegionStatus } from "@reefkv/scheduler"
import type { ClusterChange, ClusterState, EventRow } from "../contract/dashboard.ts"
import { regionRow } from "./rows.ts"

/** Lists that are sent as a whole when one of their rows has changed. */
type ListName = "problems" | "stores" | "members" | "backups" | "operators" | "schedulers"
export type Lists = { readonly [Name in ListName]: ClusterState[Name] }

export class Snapshot {
  /** The row of each region as JSON. */
  private readonly rows = new Map<number, string>()
  private readonly marked = new Map<number, RegionStatus>()
  private readonly removed = new Set<number>()
  private readonly lists = new Map<ListName, string>()

  /** Must not throw or wait: the scheduler calls it with each heartbeat. */
  onRegion(region: RegionStatus, replaced: ReadonlyArray<number>): void {
    for (const id of replaced) {
      this.marked.delete(id)
      this.removed.add(id)
    }
    const id = region.region?.id ?? 0
    this.removed.delete(id)
    this.marked.set(id, region)
  }

  /** The rows that differ from what was sent last; undefined if none does. */
  change(nowMs: number, lists: Partial<Lists>, events: ReadonlyArray<EventRow>): string | undefined {
    const parts: Array<string> = []
    for (const [name, rows] of Object.entries(lists)) {
      const json = JSON.stringify(rows)
      if (this.lists.get(name as ListName) === json) continue
      this.lists.set(name as ListName, json)
      parts.push(`"${name}":${json}`)
    }
    const changed: Array<string> = []
    for (const [id, status] of this.marked) {
      const json = JSON.stringify(regionRow(status))
      if (this.rows.get(id) === json) continue
      this.rows.set(id, json)
      changed.push(json)
    }
    this.marked.clear()
    if (changed.length > 0) parts.push(`"regions":[${changed.join()}]`)
    const removed = [...this.removed].filter((id) => this.rows.delete(id))
    this.removed.clear()
    if (removed.length > 0)
      parts.push(`"removedRegionIds":${JSON.stringify(removed satisfies ClusterChange["removedRegionIds"])}`)
    if (events.length > 0) parts.push(`"events":${JSON.stringify(events)}`)
    return parts.length === 0 ? undefined : `{"nowMs":${nowMs},${parts.join()}}`
  }

  /** `inOrder`: all regions in key order. To be called after `change`, so that nothing is marked. */
  state(
    head: Pick<ClusterState, "clusterId" | "version" | "nowMs" | "replicas">,
    inOrder: ReadonlyArray<RegionStatus>,
    events: ReadonlyArray<EventRow>
  ): string {
    const regions = inOrder.map((status) => this.rowOf(status))
    const parts = [
      ...Object.entries(head).map(([name, value]) => `"${name}":${JSON.stringify(value)}`),
      ...[...this.lists].map(([name, json]) => `"${name}":${json}`),
      `"regions":[${regions.join()}]`,
      `"events":${JSON.stringify(events)}`
    ]
    return `{${parts.join()}}`
  }

  /** Makes the row of a region that is not known yet. With many regions, `state` is faster if this was called before. */
  rowOf(status: RegionStatus): string {
    const id = status.region?.id ?? 0
    const known = this.rows.get(id)
    if (known !== undefined) return known
    const json = JSON.stringify(regionRow(status))
    // The other pages have not been sent a marked row yet: it must stay different from what they know.
    if (!this.marked.has(id)) this.rows.set(id, json)
    return json
  }

  /** When no page is connected. */
  clear(): void {
    this.rows.clear()
    this.marked.clear()
    this.removed.clear()
    this.lists.clear()
  }
}
