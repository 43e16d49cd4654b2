# A store for a real sale. Install it as a new release, because a store cannot change its edition.
# Also set archive.url=s3://BUCKET/PREFIX, and the bucket's region and credentials; see
# docs/operating/kubernetes.md#a-real-sale.

# Start without sample items or automatic restocking.
edition: shop
# Require a token on every route with the store's data.
private: true
restore:
  # After losing the volumes, restore the archive instead of selling the same stock again.
  ifExists: true
