/**
 * `GET /ready`: 200 if the process can do its work now, otherwise 503 with the reasons. Load balancers and rolling
 * upgrades wait for it. It says nothing of other processes: a scheduler is ready although stores are dead, because
 * stores and clients must reach it then more than ever. What is wrong with the cluster is in the scheduler's `/status`.
 */
import { type HttpResponse, json } from "../port/HttpServer.ts"

/** `code` names the first reason for programs. A full disk is the first reason only if it is the only one. */
export const readiness = (reasons: ReadonlyArray<string>, code?: "no-leader" | "disk-full"): HttpResponse =>
  reasons.length === 0 ? json({ ready: true }) : json({ ready: false, reasons, code }, 503)
