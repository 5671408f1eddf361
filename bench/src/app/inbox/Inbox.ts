/** The tickets and the pages of the suite `inbox`. */
import { draw, range } from "../shops/orders.ts"

export const tenant = "acme"
export const pageSize = 25

export interface Ticket {
  readonly org: string
  readonly id: number
  readonly status: string
  readonly priority: number
  readonly tags: Array<string>
  readonly createdAt: Date
  readonly activeAt: Date
  readonly subject: string
}

export interface Page {
  /** The ticket must have one of these. */
  readonly statuses?: ReadonlyArray<string>
  /** The ticket must have all of these. */
  readonly tags?: ReadonlyArray<string>
  /** The most urgent and then the oldest tickets first, or the most recently active ones. */
  readonly by: "priority" | "activity"
}

export interface Inbox {
  page(page: Page): Promise<{ readonly ids: ReadonlyArray<number>; readonly total: number }>
  close(): Promise<void>
}

const unsolved = ["open", "pending"]

export const pages = {
  "one-status": { statuses: ["open"], by: "activity" },
  "two-by-priority": { statuses: unsolved, by: "priority" },
  "two-by-activity": { statuses: unsolved, by: "activity" },
  tag: { tags: ["tag1"], by: "activity" },
  "tag-one-status": { tags: ["tag1"], statuses: ["open"], by: "activity" },
  "tag-two-statuses": { tags: ["tag1"], statuses: unsolved, by: "activity" },
  "two-tags": { tags: ["tag1", "label1"], by: "activity" }
} as const satisfies Record<string, Page>

const statuses = ["open", "pending", ...range(0, 8).map(() => "solved")]
const startMs = Date.UTC(2026, 0, 1)

/** A tenth of the tickets are open, and a tenth pending. Each has one of 8 tags and one of 40 labels. */
export const ticketsOf = (count: number): ReadonlyArray<Ticket> =>
  range(0, count).map((id) => ({
    org: tenant,
    id,
    status: statuses[draw(id, 31) % statuses.length]!,
    priority: draw(id, 32) % 4,
    tags: [`tag${draw(id, 33) % 8}`, `label${draw(id, 34) % 40}`],
    createdAt: new Date(startMs + id * 60_000),
    activeAt: new Date(startMs + id * 60_000 + (draw(id, 35) % 1e9)),
    subject: `Ticket ${id}: the invoice of last month does not open`
  }))
