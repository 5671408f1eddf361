/** What all routes share: the signed-in user, and errors in the format of the specification. */
import type { Context } from "hono"
import { HTTPException } from "hono/http-exception"
import { CollectionError, KvError } from "reefkv"
import { z } from "zod"
import type { User } from "./schema.ts"

export type Env = { Variables: { viewer: User | undefined } }

export const refuse = (status: HTTPException["status"], message: string): never => {
  throw new HTTPException(status, { message })
}

export const signedIn = (c: Context<Env>): User => c.var.viewer ?? refuse(401, "sign in first")

export const bodyOf = async <T>(c: Context, schema: z.ZodType<T>): Promise<T> =>
  schema.parse(await c.req.json().catch(() => refuse(422, "the body must be JSON")))

export const answerError = (error: Error, c: Context): Response => {
  if (error instanceof HTTPException) return c.json({ errors: { body: [error.message] } }, error.status)
  if (error instanceof z.ZodError) {
    const errors: Record<string, Array<string>> = {}
    for (const { message, path } of error.issues) {
      const field = path.findLast((part) => typeof part === "string") ?? "body"
      errors[field] = [...(errors[field] ?? []), message]
    }
    return c.json({ errors }, 422)
  }
  if (error instanceof CollectionError && error.reason === "taken") {
    return c.json({ errors: { [error.field ?? "body"]: ["has already been taken"] } }, 422)
  }
  if (error instanceof CollectionError && error.reason === "missing-parent") {
    return c.json({ errors: { body: ["no such article"] } }, 404)
  }
  console.error(error)
  return c.json({ errors: { body: ["the server has failed"] } }, error instanceof KvError ? 503 : 500)
}
