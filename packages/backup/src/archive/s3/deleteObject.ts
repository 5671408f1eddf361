import type { Bucket } from "./Bucket.ts"

export const deleteObject = (bucket: Bucket, name: string) =>
  bucket.send({
    action: `delete ${name}`,
    method: "DELETE",
    name,
    onSuccess: () => true,
    // Amazon answers 204 for an absent object, and some other servers 404.
    onRefusal: (_, code) => code === "NoSuchKey" || undefined
  })
