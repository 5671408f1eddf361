/** A step of a program that decides what a power loss leaves. Paths are relative to the folder that loses power. */
export type DiskEvent =
  /** The database has acknowledged something to the program. */
  | { readonly type: "ack"; readonly name: string; readonly number: number }
  | { readonly type: "open"; readonly path: string; readonly fd: number; readonly flags: string }
  /** Without `at`, it writes at the offset of the descriptor. */
  | { readonly type: "write"; readonly path: string; readonly fd: number; readonly data: Buffer; readonly at?: number }
  | { readonly type: "truncate"; readonly path: string; readonly size: number }
  | { readonly type: "mkdir" | "unlink"; readonly path: string }
  | { readonly type: "rename" | "link"; readonly path: string; readonly to: string }
  /** A sync covers what was written before its start, and counts from its end on. */
  | { readonly type: "syncing" | "synced" | "sync-failed"; readonly path: string; readonly thread: string }

/** The type and the path, with N in place of each file number or id. */
export const kindOf = (event: DiskEvent): string =>
  event.type === "ack"
    ? `ack ${event.name.split("-")[0]}`
    : `${event.type} ${event.path.replace(/[\da-f-]{4,}/g, (id) => (/\d/.test(id) ? "N" : id))}`
