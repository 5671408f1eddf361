/**
 * The application's collections and queues. Version 2 adds a field with a default, and optional fields with indexes on their parts.
 * Version 3 renames the indexed field `city` to `town`, by a migration with a way back.
 */
import { z } from "zod"
import { collection, queue, unchecked } from "../../../../packages/reefkv/src/index.ts"

const first = z.object({ name: z.string(), email: z.string(), city: z.string(), stamp: z.number() })
const second = first.extend({
  plan: z.string().default("free"),
  address: z.object({ country: z.string() }).optional(),
  tags: z.array(z.string()).optional()
})
const third = second.omit({ city: true }).extend({ town: z.string() })

const renaming = (from: string, to: string) => (value: object) =>
  Object.fromEntries(Object.entries(value).map(([field, one]) => [field === from ? to : field, one]))
const toTown = { up: renaming("city", "town"), down: renaming("town", "city"), keeps: ["email", "address", "tags"] }

const members = {
  1: { value: first, index: ["city"] },
  2: { value: second, index: ["city", "address.country", "tags[]"] },
  3: { value: third, index: ["town", "address.country", "tags[]"], migrations: [toTown] }
}

const numbered = (name: string, options = {}) => collection(name, { key: [Number], value: unchecked(), ...options })
const plainQueue = (name: string) => queue(name, { value: unchecked() })

export const definitionsOf = (version: number) => {
  const cityField = version === 3 ? "town" : "city"
  return {
    members: numbered("members", { unique: ["email"], ...members[version] }),
    cityField,
    /** The plan and the model always say `city`. */
    fromModel: renaming("city", cityField),
    toModel: renaming(cityField, "city"),
    accounts: numbered("accounts"),
    receipts: numbered("receipts"),
    /** How often each job has committed its result: by its stamp, or by the time of its occurrence. */
    results: numbered("results"),
    occurrences: numbered("occurrences"),
    logins: numbered("logins", { unique: ["token"] }),
    files: collection("files", { key: [Number, Number], value: unchecked() }),
    mails: plainQueue("mails"),
    /** All attempts of its messages fail. */
    faxes: plainQueue("faxes"),
    /** Its messages have ids, and are due in another century. */
    reminders: plainQueue("reminders"),
    /** It repeats every second while there are consumers. */
    ticks: plainQueue("ticks"),
    /** One of its messages kills the process. */
    imports: plainQueue("imports")
  }
}
