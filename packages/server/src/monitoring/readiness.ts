/**
 * `GET /ready`: 200 if the process can do its work now, otherwise 503 with the reasons. Load balancers and rolling
 * upgrades wait for it. It says nothing of other processes: a scheduler is ready although stores are dead, because
 * stores and clients must reach it then more than ever. What is wrong with the cluster is in the scheduler's `/status`.
 */
import { type HttpResponse, json } from "../port/HttpServer.ts"

export const readiness = (reasons: ReadonlyArray<string>): HttpResponse =>
  reasons.length === 0 ? json({ ready: true }) : json({ ready: false, reasons }, 503)
