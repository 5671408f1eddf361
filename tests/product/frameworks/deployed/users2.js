/** The users of version 2, which adds `plan` and renames `mail`. */
import { collection } from "reefkv"
import { z } from "zod"

export const emailField = "email"

export const users = collection("users", {
  key: [Number],
  value: z.object({ email: z.string(), visits: z.number(), plan: z.string().default("free") }),
  unique: ["email"],
  migrations: [
    {
      up: ({ mail, ...rest }) => ({ ...rest, email: mail }),
      down: ({ email, ...rest }) => ({ ...rest, mail: email }),
      renames: { mail: "email" }
    }
  ]
})
