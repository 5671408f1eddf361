import { kindOf } from "../../format/Copier.ts"

export type Fields = Record<string, unknown>

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  (value.constructor === Object || (!Array.isArray(value) && kindOf(value) === "Object"))
