/** Password hashes and tokens. */
import { randomBytes, scrypt, timingSafeEqual } from "node:crypto"
import { sign, verify } from "hono/jwt"
import type { Database } from "reefkv"
import { refuse } from "./http.ts"
import { secrets } from "./schema.ts"

const tokenSeconds = 7 * 24 * 60 * 60
/** One of OWASP's minimum settings. It takes 16 MiB. */
const cost = { N: 2 ** 14, r: 8, p: 5 }

export const hashOf = (password: string, salt = randomBytes(16).toString("hex")): Promise<string> =>
  new Promise((resolve, reject) => {
    scrypt(password, salt, 32, cost, (error, hash) =>
      error ? reject(error) : resolve(`${salt}:${hash.toString("hex")}`)
    )
  })

export const isPassword = async (password: string, hash: string): Promise<boolean> =>
  timingSafeEqual(Buffer.from(await hashOf(password, hash.split(":")[0])), Buffer.from(hash))

/** The first start stores a random secret. So tokens outlive a restart, and all servers of a database accept them. */
export const secretOf = (db: Database): Promise<string> =>
  db.in(secrets).upsert(["tokens"], (old) => old ?? randomBytes(32).toString("hex"))

export const tokenFor = (userId: string, secret: string): Promise<string> =>
  sign({ sub: userId, exp: Math.floor(Date.now() / 1_000) + tokenSeconds }, secret, "HS256")

export const userIdIn = async (authorization: string, secret: string): Promise<string> => {
  const token = /^Token (\S+)$/i.exec(authorization)?.[1] ?? refuse(401, "send Authorization: Token <jwt>")
  const claims = await verify(token, secret, "HS256").catch(() => refuse(401, "the token is invalid or has expired"))
  return String(claims["sub"])
}
