/** A parsed file of TypeScript, with the text and the docstring of each node. */
import { readFileSync } from "node:fs"
import { type Module, parseSync, type Span } from "@swc/core"

export interface Spanned {
  readonly span: Span
}

const parsed = new Map<string, Source>()

export class Source {
  readonly path: string
  readonly module: Module
  /** The parser's positions are in bytes and start at 1. */
  private readonly bytes: Buffer

  static of(path: string): Source {
    const source = parsed.get(path) ?? new Source(path, readFileSync(path, "utf8"))
    parsed.set(path, source)
    return source
  }

  constructor(path: string, text: string) {
    this.path = path
    this.bytes = Buffer.from(text)
    this.module = parseSync(text, { syntax: "typescript", tsx: path.endsWith(".tsx") })
  }

  between(start: number, end: number): string {
    return this.bytes.toString("utf8", start - 1, end - 1)
  }

  textOf({ span }: Spanned): string {
    return this.between(span.start, span.end)
  }

  /** The docstring directly before the node, without its stars; empty if there is none. */
  docOf({ span }: Spanned): string {
    const before = this.between(1, span.start)
    if (!/\*\/[ \t]*\n?[ \t]*$/.test(before.slice(-80))) return ""
    return withoutStars(before.slice(before.lastIndexOf("/**") + 3, before.lastIndexOf("*/")))
  }
}

const withoutStars = (comment: string): string => comment.replace(/^[ \t]*\* ?/gm, "").trim()

/** All nodes of one type in a tree, in the order of the text. */
export const nodesIn = <Node extends { readonly type: string }>(tree: unknown, type: Node["type"]): Array<Node> => {
  const found: Array<Node> = []
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null) return
    if ("type" in value && value.type === type) found.push(value as Node)
    for (const child of Object.values(value)) visit(child)
  }
  visit(tree)
  return found
}

/** The files of a folder that match, parsed only if their text matches too. */
export const sourcesWith = (folder: string, text: RegExp): ReadonlyArray<Source> =>
  [...new Bun.Glob("**/*.ts").scanSync({ cwd: folder, absolute: true })]
    .sort()
    .filter((path) => text.test(readFileSync(path, "utf8")))
    .map(Source.of)
