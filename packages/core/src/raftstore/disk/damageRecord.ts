/**
 * The text format of a damage record. A prefix marks a halt that is not permanent. The prefix is part of the text
 * instead of a second key, because after a downgrade, release 0.7 must still see a halted peer, and would neither
 * delete nor update a second key. Releases up to 0.7 never write a prefix, so the halts that they record stay
 * permanent.
 */

/** Whether a halt is permanent, or under which condition the peer runs again. See peer/damagePolicy.ts. */
export type HaltKind = "halt" | "halt until readable" | "halt unless needed"

export interface DamageRecord {
  readonly kind: HaltKind
  readonly message: string
}

const prefixes = new Map<HaltKind, string>([
  ["halt until readable", "[unreadable] "],
  ["halt unless needed", "[rows] "]
])

export const formatDamage = ({ kind, message }: DamageRecord): string => (prefixes.get(kind) ?? "") + message

export const parseDamage = (text: string): DamageRecord => {
  for (const [kind, prefix] of prefixes)
    if (text.startsWith(prefix)) return { kind, message: text.slice(prefix.length) }
  return { kind: "halt", message: text }
}
