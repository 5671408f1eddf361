/** The collection that the programs use, in all its versions, and random arguments for it. */
import type { Rng } from "@reefkv/sim"
import { z } from "zod"
import { collection } from "../../../packages/reefkv/src/index.ts"

const member = z.object({ teamId: z.number(), name: z.string() })
const older = z.object({
  price: z.number(),
  email: z.string().optional(),
  note: z.string(),
  tags: z.array(z.string()),
  members: z.array(member)
})
const newer = older.extend({
  state: z.string().default("open"),
  members: z.array(member.extend({ admin: z.boolean().default(false) }))
})
export type Item = z.input<typeof newer>

/** The checks of different values end in another order than they began. */
const slowly = async ({ price }: Item): Promise<boolean> => {
  for (let i = 0; i < 20 * (price % 5); i++) await undefined
  return true
}

let tokens = 0
const items = (value, index: ReadonlyArray<string> = []) =>
  collection("items", { key: [Number], value, unique: ["email"], index: ["price", "tags[]", ...index] } as never)

export const makeDefinitions = () => ({
  older: items(older),
  newer: items(newer, ["state"]),
  asynchronous: items(newer.refine(slowly), ["state"]),
  caseless: collection("items", {
    key: [Number],
    value: newer,
    unique: [{ on: "email", ignoreCase: true, nulls: true }]
  }),
  // These two only read, so the index of `note` and the tokens are never stored.
  preview: items(newer, ["state", "note"]),
  generating: items(newer.extend({ token: z.number().default(() => ++tokens) }))
})
export type Version = keyof ReturnType<typeof makeDefinitions>

export const tickets = collection("tickets", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: z.object({ id: z.number() })
})

/** The form in which answers are compared. The older version is not asked about fields that it does not know. */
export const shown = (version: Version, item: Item | undefined) => {
  if (item === undefined) return undefined
  const { email, members, note, price, state, tags } = item
  const known = [price, email, note, tags, members.map(({ name, teamId }) => [teamId, name])]
  return version === "older" ? known : [...known, state, members.map(({ admin }) => admin)]
}

export const hourMs = 3_600_000
export const tags = ["a", "b", "c", "d"]
export const states = ["open", "paid", "sent"]

/** Where a page or a batch ends: the steps of PageSize, searches, groups, scans, packed buffers, turns, and sorting. */
const limits = [8, 40, 128, 168, 256, 512, 680, 1_024, 2_048, 8_192]

export class Draw {
  readonly rng: Rng
  /** The ids are below this number. */
  readonly rows: number
  private names = 0

  constructor(rng: Rng, rows: number) {
    this.rng = rng
    this.rows = rows
  }

  /** A size beside a limit. */
  size(): number {
    return this.rng.pick([2, ...limits.filter((limit) => limit < this.rows)]) + this.rng.between(-1, 1)
  }
  /** Half of the calls meet at a few rows. */
  id(): number {
    return this.rng.below(this.rng.chance(0.5) ? 4 : this.rows)
  }
  ids(): Array<number> {
    const [first, mayRepeat] = [this.id(), this.rng.chance(0.5)]
    return Array.from({ length: this.size() }, (_, i) =>
      mayRepeat && this.rng.chance(0.1) ? this.id() : (first + i) % this.rows
    )
  }
  /** `clashes` is the chance of an address that other rows use too. */
  item(version: Version, id: number, clashes: number): Item {
    const { rng } = this
    // The older version must not store its junk. It unsets `admin`, or else it could not replace a stored member.
    const newField = <A>(value: A, ofOlder?: string) => (version === "older" ? (ofOlder as A) : value)
    return {
      price: rng.below(1_000),
      ...(rng.chance(0.7) && { email: rng.chance(clashes) ? `shared ${rng.below(3)}` : `own ${id}` }),
      note: `note ${rng.below(20)}`,
      tags: Array.from({ length: rng.below(4) }, () => rng.pick(tags)),
      members: Array.from({ length: rng.below(3) }, () => ({
        teamId: 1,
        name: this.name(),
        admin: newField(rng.chance(0.7))
      })),
      ...(rng.chance(0.7) && { state: newField(rng.pick(states), "junk") })
    }
  }
  team(): number {
    return 10 + this.names++
  }
  name(): string {
    return `name ${this.names++}`
  }
  /** Time passes in whole days, so the minutes that the calls take decide no expiry. */
  ttl(): { ttl?: `${number}h` } {
    return this.rng.chance(0.3) ? { ttl: `${this.rng.pick([12, 36])}h` } : {}
  }
  version(): Version {
    return this.rng.pick(["older", "older", "newer", "newer", "asynchronous"])
  }
}
