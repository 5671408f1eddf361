/** A warehouse. A pick raises `picked` of its item and sends a job, which counts one shipment. */
import { collection, queue } from "reefkv"
import { z } from "zod"

const table = (name, fields, index = []) =>
  collection(name, { key: [Number], keyFields: ["id"], value: z.object({ id: z.int(), ...fields }), index })

export const items = table("items", { sku: z.string(), name: z.string(), shelf: z.int(), picked: z.int() }, [
  "sku",
  "shelf",
  "picked"
])
export const picks = table("picks", { item: z.int() })
export const shipments = table("shipments", { count: z.int() })
export const toShip = queue("toShip", { value: z.int() })
