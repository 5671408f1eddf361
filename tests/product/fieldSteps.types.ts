/** The compiler checks the steps of `migrations` against the schema. This file is only type-checked. */
import { z } from "zod"
import { collection, type FieldStep, queue, unchecked } from "../../packages/reefkv/src/index.ts"

const value = z.object({ email: z.string(), team: z.string() })
const key = [Number] as const
const up = (old: { team: number }) => ({ ...old, team: String(old.team) })

const users = collection("users", { key, value, migrations: [{ rename: { mail: "email" } }, { drop: ["a.fax"] }] })
collection("users", { key, value, migrations: [{ rename: { m: "mail" } }, { rename: { mail: "email" } }] })
collection("users", { key, value, migrations: [{ rename: { phone: "fax" } }, { drop: ["fax"] }] })
collection("users", { key, value, migrations: [{ rename: { a: "b" } }, { up, keeps: ["email"] }, up, (old) => old] })
collection("users", { key, value, migrations: [...users.migrations, { drop: ["fax"] }] })
collection("users", { key, value: unchecked(), migrations: [{ rename: { a: "b" } }] })
queue("mails", { value, migrations: [{ rename: { mail: "email" } }, { drop: ["cc"] }] })

const widened = { rename: { mail: "email" } }
const steps: ReadonlyArray<FieldStep> = [widened]
collection("users", { key, value, migrations: [widened] })
collection("users", { key, value, migrations: steps })

// @ts-expect-error: the new name is misspelt
collection("users", { key, value, migrations: [{ rename: { mail: "emial" } }, { drop: ["fax"] }] })
// @ts-expect-error: the names are the wrong way round
queue("mails", { value, migrations: [{ rename: { email: "mail" } }] })
// @ts-expect-error: drop takes an array
collection("users", { key, value, migrations: [{ drop: "fax" }] })
// @ts-expect-error: a step makes one change
collection("users", { key, value, migrations: [{ drop: ["fax"], rename: { mail: "email" } }] })
