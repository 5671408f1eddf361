/** The responses of the dashboard's API. */
import type { Refusal } from "../contract/dashboard.ts"
import type { HttpResponse } from "../port/HttpServer.ts"

export const refusal = (error: string, status: number): HttpResponse => compact({ error } satisfies Refusal, status)

export const compact = (value: unknown, status = 200): HttpResponse => ({
  status,
  contentType: "application/json; charset=utf-8",
  body: JSON.stringify(value),
  headers: { "cache-control": "no-store" }
})
