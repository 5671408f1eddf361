/**
 * The state that the dashboard pages have: every row as it was last sent, as JSON. It is used to build the whole state
 * for a new page, and the next change for the connected pages.
 *
 * A heartbeat marks its region. A change examines only the marked regions, and leaves out those whose row is unchanged.
 * The text of a change is built once for all pages.
 */
import type { RegionStatus } from "@reefkv/scheduler"
import type { ClusterChange, ClusterState, EventRow } from "../contract/dashboard.ts"
import { regionRow } from "./rows.ts"

/** Lists that are sent as a whole when one of their rows has changed. */
type ListName = "problems" | "replication" | "stores" | "members" | "backups" | "operators" | "schedulers"
export type Lists = { readonly [Name in ListName]: ClusterState[Name] }

export class Snapshot {
  /** The row of each region as JSON. */
  private readonly rows = new Map<number, string>()
  private readonly marked = new Map<number, RegionStatus>()
  private readonly removed = new Set<number>()
  private readonly lists = new Map<ListName, string>()
  private readonly toRow: typeof regionRow

  constructor(toRow = regionRow) {
    this.toRow = toRow
  }

  /** Marks a region as possibly changed. Must not throw or wait, because the scheduler calls it for each heartbeat. */
  onRegion(region: RegionStatus, replaced: ReadonlyArray<number>): void {
    for (const id of replaced) {
      this.marked.delete(id)
      this.removed.add(id)
    }
    const id = region.region?.id ?? 0
    this.removed.delete(id)
    this.marked.set(id, region)
  }

  /**
   * Returns the JSON of a change with the rows that differ from what was last sent, or undefined if nothing has
   * changed.
   */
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
      const json = JSON.stringify(this.toRow(status))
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

  /**
   * Returns the JSON of the whole state. `inOrder` holds all regions in key order. Call this after `change`, so that no
   * region is marked.
   */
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

  /**
   * Returns a region's row, and builds and caches it if it is new. With many regions, calling this in advance makes
   * `state` faster.
   */
  rowOf(status: RegionStatus): string {
    const id = status.region?.id ?? 0
    const known = this.rows.get(id)
    if (known !== undefined) return known
    const json = JSON.stringify(this.toRow(status))
    // Do not cache a marked row: the connected pages do not have it yet, and `change` would skip it as unchanged.
    if (!this.marked.has(id)) this.rows.set(id, json)
    return json
  }

  /** Forgets all rows. Called when no page is connected any more. */
  clear(): void {
    this.rows.clear()
    this.marked.clear()
    this.removed.clear()
    this.lists.clear()
  }
}
