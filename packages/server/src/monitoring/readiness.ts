/**
 * `GET /ready`: 200 if the process can do its work now, otherwise 503 with the reasons. Load balancers and rolling
 * upgrades wait for it.
 *
 * Readiness does not depend on other processes. A scheduler is ready even when stores are dead, because stores and
 * clients then need it more than ever. Problems of the cluster are reported by the scheduler's `/status`.
 */
import { type HttpResponse, json } from "../port/HttpServer.ts"

/**
 * Builds the response. `code` is a machine-readable name of the first reason. A full disk comes first only if there is
 * no other reason.
 */
export const readiness = (reasons: ReadonlyArray<string>, code?: "no-leader" | "disk-full"): HttpResponse =>
  reasons.length === 0 ? json({ ready: true }) : json({ ready: false, reasons, code }, 503)
