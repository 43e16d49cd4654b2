# A store for a real sale. Install it as a new release, because a store cannot change its edition.
# Also set archive.url=s3://BUCKET/PREFIX, and the bucket's region and credentials; see
# docs/operating/kubernetes.md#a-real-sale.

# A private shop, without sample items or automatic restocking.
edition: shop
restore:
  # Reject an installation without archive.url.
  ifExists: true
