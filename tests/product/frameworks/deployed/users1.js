/** The users of version 1. */
import { collection } from "reefkv"
import { z } from "zod"

export const emailField = "mail"

export const users = collection("users", {
  key: [Number],
  value: z.object({ mail: z.string(), visits: z.number() }),
  unique: ["mail"]
})
